<?xml version="1.0" encoding="UTF-8"?>
<!-- Tests of the one jar against a Flink line: compiled by this, run by tests/plugin/lines.py. The classes under test come
     from the jar that is there already, whatever the line. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.holdfast</groupId><artifactId>holdfast-flink-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>holdfast-flink-it</artifactId>
  <properties>
    <flink.it.version>1.20.5</flink.it.version>
    <!-- The tests are compiled for each line anew: some of Flink's own signatures differ. -->
    <it.out>${project.basedir}/target/${flink.it.version}</it.out>
    <holdfast.it.jar>${project.basedir}/../target/holdfast-flink-0.8.0.jar</holdfast.it.jar>
  </properties>
  <dependencies>
    <dependency>
      <groupId>io.holdfast</groupId><artifactId>holdfast-flink</artifactId><version>0.8.0</version>
      <scope>system</scope><systemPath>${holdfast.it.jar}</systemPath>
    </dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-runtime</artifactId><version>${flink.it.version}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-rpc-akka-loader</artifactId><version>${flink.it.version}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-clients</artifactId><version>${flink.it.version}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-streaming-java</artifactId><version>${flink.it.version}</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-statebackend-rocksdb</artifactId><version>${flink.it.version}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.24.3</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-core</artifactId><version>2.24.3</version></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><version>5.10.2</version><scope>test</scope></dependency>
  </dependencies>
  <build>
    <directory>${it.out}</directory>
  </build>
</project>
