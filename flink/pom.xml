<?xml version="1.0" encoding="UTF-8"?>
<!-- The plugin: one jar for Flink 1.15 to 2.3. Each module is compiled against its own Flink; dist
     merges them. Nothing but the JDK and Flink is needed at run time. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.holdfast</groupId>
  <artifactId>holdfast-flink-parent</artifactId>
  <version>0.8.0</version>
  <packaging>pom</packaging>
  <modules>
    <module>common</module>
    <module>v120</module>
    <module>v119</module>
    <module>v118</module>
    <module>v117</module>
    <module>v20</module>
    <module>v23</module>
    <module>dist</module>
  </modules>
  <properties>
    <maven.compiler.release>11</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <flink.version>1.20.5</flink.version>
    <holdfast.it.daemon></holdfast.it.daemon>
  </properties>
  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-compiler-plugin</artifactId><version>3.11.0</version></plugin>
        <plugin><artifactId>maven-jar-plugin</artifactId><version>3.3.0</version></plugin>
        <plugin><artifactId>maven-resources-plugin</artifactId><version>3.3.1</version></plugin>
        <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.2.5</version></plugin>
        <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.6.1</version></plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
