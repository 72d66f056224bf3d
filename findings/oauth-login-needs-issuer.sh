#!/usr/bin/env bash
# Apache Kafka 4.4.0: the OAUTHBEARER login handler, which only fetches this node's own token, fails to configure if the
# configuration has a JWKS URL but no expected issuer and audience. Kafka 4.3.1 accepts the same configuration.
#
# Those keys describe how a server validates tokens. A broker that has them at the top level therefore no longer starts,
# even for a listener that it only connects to. `prepare-broker` reports this as `oauth-claims-unverified`.
# Control: 4.4.0 accepts the configuration without the JWKS URL.
#
# Output seen:
#   4.3.1 with a JWKS URL: configured
#   4.4.0 without a JWKS URL: configured
#   4.4.0 with a JWKS URL: ConfigException that names a sasl.oauthbearer.expected key
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later, Maven and OpenSSL.
set -euo pipefail

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn openssl; do
  command -v "$tool" >/dev/null || fail "$tool is missing: apt-get install openjdk-17-jdk-headless maven openssl"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>${kafka}</version></dependency>
    <dependency><groupId>org.bitbucket.b_c</groupId><artifactId>jose4j</artifactId><version>0.9.6</version></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId><version>2.19.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
XML
for version in 4.3.1 4.4.0; do
  mvn -q -B dependency:copy-dependencies -Dkafka=$version -DincludeScope=runtime -DoutputDirectory=$version >&2
done

modulus=$(openssl genrsa 2048 2>/dev/null | openssl rsa -noout -modulus | cut -d= -f2 | basenc -d --base16 | basenc -w0 --base64url | tr -d =)
printf '{"keys":[{"kty":"RSA","kid":"1","alg":"RS256","e":"AQAB","n":"%s"}]}' "$modulus" >jwks.json

cat >Login.java <<'JAVA'
import java.util.*;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.security.oauthbearer.*;

public class Login {
    public static void main(String[] args) {
        // The handler does not contact the token endpoint while it is configured.
        String tokens = "http://127.0.0.1:9/token";
        Map<String, String> settings = new HashMap<>(Map.of("sasl.oauthbearer.token.endpoint.url", tokens));
        if (args[0].equals("with")) settings.put("sasl.oauthbearer.jwks.endpoint.url", args[1]);
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", tokens + "," + args[1]);
        var entry = new AppConfigurationEntry(OAuthBearerLoginModule.class.getName(),
                AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, Map.of("clientId", "example", "clientSecret", "example"));
        var configs = new ConfigDef().withClientSaslSupport().parse(settings);
        try {
            new OAuthBearerLoginCallbackHandler().configure(configs, "OAUTHBEARER", List.of(entry));
            System.out.println("configured");
        } catch (ConfigException error) {
            boolean namesKey = error.getMessage().contains("sasl.oauthbearer.expected.");
            System.out.println(namesKey ? "ConfigException that names a sasl.oauthbearer.expected key" : error);
        }
    }
}
JAVA

login() { echo "$1 $2 a JWKS URL: $(java -XX:TieredStopAtLevel=1 -cp "$1/*" Login.java "$2" "file:$work/jwks.json")"; }
{ login 4.3.1 with; login 4.4.0 without; login 4.4.0 with; } | tee report
diff - report <<'EXPECTED' || fail "the handler does not behave as described"
4.3.1 with a JWKS URL: configured
4.4.0 without a JWKS URL: configured
4.4.0 with a JWKS URL: ConfigException that names a sasl.oauthbearer.expected key
EXPECTED
