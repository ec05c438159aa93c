<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.holdfast</groupId><artifactId>holdfast-flink-parent</artifactId><version>0.8.0</version></parent>
  <artifactId>holdfast-flink-v118</artifactId>
  <properties><flink.version>1.18.1</flink.version></properties>
  <dependencies>
    <dependency><groupId>io.holdfast</groupId><artifactId>holdfast-flink-common</artifactId><version>0.8.0</version></dependency>
    <dependency><groupId>io.holdfast</groupId><artifactId>holdfast-flink-v120</artifactId><version>0.8.0</version></dependency>
    <dependency><groupId>io.holdfast</groupId><artifactId>holdfast-flink-v119</artifactId><version>0.8.0</version></dependency>
    <dependency><groupId>org.apache.flink</groupId><artifactId>flink-runtime</artifactId><version>${flink.version}</version><scope>provided</scope></dependency>
  </dependencies>
</project>
