//! Compares `sasl.kerberos.principal.to.local.rules` with Kafka's `KerberosShortNamer`.

use kraft_bridge_config::kerberos::PrincipalRules;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Call, Tool, Tools};

const REALM: &str = "A.COM";

const PRINCIPALS: [&str; 9] = [
    "alice@A.COM",
    "Alice.Banana@B.COM",
    "alice@a.com",
    "kafka/host.a.com@A.COM",
    "Kafka/Host@B.COM",
    "a/b/c@A.COM",
    r"a\@b@A.COM",
    "a/@A.COM",
    "a$1@A.COM",
];

const RULES: [&str; 26] = [
    "DEFAULT",
    "RULE:[1:$1] , RULE:[2:$1-$2]",
    "RULE:[1:$1@$0],DEFAULT",
    r"RULE:[1:$1@$0](.*@B\.COM)s/@.*//,DEFAULT",
    r"RULE:[2:$1@$0](.*@B\.COM)s/@.*///L,DEFAULT",
    "RULE:[1:$1]s/a/X/",
    "RULE:[1:$1]s/a/X/g",
    "RULE:[1:$1]s/a/X/g/L",
    "RULE:[1:$1]s/a/X/gU",
    "RULE:[1:$1]/U,RULE:[2:$2]L",
    "RULE:[1:$1]/",
    "RULE:[1:$1](ali)",
    "RULE:[1:$1](ali|alice)",
    "RULE:[1:$1]s/.*/x/g",
    "RULE:[1:$1]s/.*//",
    r"RULE:[2:$2:$1]s/(.*):(.*)/$2\$$11$0/",
    "RULE:[2:$1/$2],DEFAULT",
    "RULE:[3:$1],RULE:[0:x]",
    "RULE:[1:$01]s//-/g",
    "default",
    "DEFAULT/L",
    "DEFAULT,",
    "RULE:[1:$1]((a))",
    "RULE:[1:$1]s/a/b",
    "RULE:[1:$1]/X",
    "RULE:[:$1]",
];

#[test]
fn rules_map_principals_as_kafka_does() {
    let arguments = format!("{REALM} {}", PRINCIPALS.join(" "));
    let calls = RULES.map(|rules| Call::new(Tool::ShortNames, &arguments).and(rules));
    let outputs = Tools::new(KAFKA_NEWEST).unwrap().run(&calls).unwrap();
    for (text, expected) in RULES.into_iter().zip(outputs) {
        let actual = text
            .parse::<PrincipalRules>()
            .map_or("invalid\n".to_owned(), |rules| {
                let users = PRINCIPALS.map(|principal| rules.user(principal, REALM));
                users
                    .map(|user| user.map_or("rejected\n".to_owned(), |user| format!("User:{user}\n")))
                    .concat()
            });
        assert_eq!(actual, expected, "{text}");
    }
}
