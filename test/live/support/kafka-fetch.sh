#!/bin/sh
# Fetches Apache Kafka's jars with Maven, once, for the live tests of the feed. Without Java or
# Maven it fetches nothing, and those tests are skipped.
set -eu

version=4.4.0
folder="${XDG_CACHE_HOME:-$HOME/.cache}/evenkeel-ci/kafka"
[ "$(cat "$folder/installed" 2>/dev/null)" = "$version" ] && exit 0
command -v java >/dev/null && command -v mvn >/dev/null ||
  { echo 'no Java or no Maven here, Kafka not installed'; exit 0; }

echo "installing Kafka $version"
rm -rf "$folder"
mkdir -p "$folder"
cat >"$folder/pom.xml" <<POM
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>evenkeel</groupId><artifactId>kafka</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
POM
mvn --batch-mode --quiet --file "$folder/pom.xml" \
  org.apache.maven.plugins:maven-dependency-plugin:2.8:copy-dependencies -DoutputDirectory="$folder/libs"
# The mark is made last, so that an install that was cut short is begun anew.
echo "$version" >"$folder/installed"
