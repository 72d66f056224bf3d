//! Leaves that webpki rejects in their original form: X.509 version 1, and those that are marked as a CA.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_config::keystore::pem_certificates;
use kraft_bridge_config::tls::distrust_reason;
use rcgen::{ExtendedKeyUsagePurpose, SigningKey, date_time_ymd};
use x509_cert::der::asn1::BitString;
use x509_cert::der::{Decode, Encode};
use x509_cert::{Certificate, Version};

use super::*;

const HOST: &str = "b1.example.com";
const UNTRUSTED: Option<&str> = Some("not signed by a trusted CA");

/// Returns the certificate as version 1, signed with the key of `signer`.
fn version_1(certificate: &Issuer, signer: &Issuer) -> Certificate {
    let mut certificate = Certificate::from_der(certificate.der()).unwrap();
    certificate.tbs_certificate.version = Version::V1;
    certificate.tbs_certificate.extensions = None;
    sign(certificate, signer)
}

fn sign(mut certificate: Certificate, signer: &Issuer) -> Certificate {
    let signature = signer.key().sign(&certificate.tbs_certificate.to_der().unwrap());
    certificate.signature = BitString::from_bytes(&signature.unwrap()).unwrap();
    certificate
}

fn to_pem(certificate: &Certificate) -> String {
    let text = STANDARD.encode(certificate.to_der().unwrap());
    format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n")
}

fn authority(name: &str, issuer: Option<&Issuer>) -> Issuer {
    issue(params(name, &[], CA), issuer)
}

/// Returns a key and its version 1 certificate for [`HOST`], in PEM.
fn broker(issuer: &Issuer) -> String {
    broker_with(params(HOST, &[], IsCa::NoCa), issuer)
}

fn broker_with(params: CertificateParams, issuer: &Issuer) -> String {
    let leaf = issue(params, Some(issuer));
    leaf.key().serialize_pem() + &to_pem(&version_1(&leaf, issuer))
}

/// Asserts the outcome for the key store as a server, and that it is accepted as a client in the same cases. Both
/// stores are in PEM.
async fn assert_verified(key_store: &str, trust_store: &str, error: Option<&str>) {
    let ((_keys, own), (_trust, trusted)) = (pem("keystore", key_store), pem("truststore", trust_store));
    assert_outcome(handshake(acceptor(&own), &trusted, HOST).await, error);

    let server = acceptor(&(trusted + &keys("cn-only") + "ssl.client.auth=required"));
    let as_client = handshake(server, &(own + &trusts("ca")), "localhost").await;
    assert_eq!(as_client.is_ok(), error.is_none(), "{as_client:?}");
}

#[tokio::test]
async fn version_1_is_accepted_under_any_kind_of_ca() {
    let root = authority("root", None);
    let intermediate = authority("intermediate", Some(&root));
    let old_root = to_pem(&version_1(&root, &root));
    for trusted in [root.pem(), old_root] {
        assert_verified(&broker(&root), &trusted, None).await;
        assert_verified(&(broker(&root) + &trusted), &trusted, None).await;
        assert_verified(&(broker(&intermediate) + &intermediate.pem()), &trusted, None).await;
    }
    assert_verified(&broker(&intermediate), &intermediate.pem(), None).await;
}

/// A tutorial's reader often enters the same name for both.
#[tokio::test]
async fn version_1_is_accepted_with_the_subject_of_its_ca() {
    let root = authority(HOST, None);
    assert_verified(&(broker(&root) + &root.pem()), &root.pem(), None).await;
}

#[tokio::test]
async fn version_1_is_rejected_under_an_unknown_ca() {
    let root = authority("root", None);
    for other in [authority("other", None), authority("root", None)] {
        for presented in [String::new(), other.pem(), to_pem(&version_1(&other, &other))] {
            assert_verified(&(broker(&other) + &presented), &root.pem(), UNTRUSTED).await;
        }
    }
}

#[tokio::test]
async fn version_1_is_rejected_if_it_or_its_issuer_has_expired() {
    let root = authority("root", None);
    let expired = |name, is_ca| {
        let mut params = params(name, &[], is_ca);
        params.not_after = date_time_ymd(2001, 1, 1);
        params
    };
    let intermediate = issue(expired("intermediate", CA), Some(&root));
    for store in [
        broker_with(expired(HOST, IsCa::NoCa), &root),
        broker(&intermediate) + &intermediate.pem(),
    ] {
        assert_verified(&store, &root.pem(), Some("expired")).await;
    }
}

#[tokio::test]
async fn version_1_is_rejected_if_it_was_modified() {
    let root = authority("root", None);
    let leaf = issue(params(HOST, &[], IsCa::NoCa), Some(&root));
    let signed = version_1(&leaf, &root);
    let (mut renamed, mut relabeled) = (signed.clone(), signed);
    renamed.tbs_certificate.subject = "CN=admin".parse().unwrap();
    relabeled.tbs_certificate.version = Version::V3;
    for certificate in [renamed, relabeled] {
        let store = leaf.key().serialize_pem() + &to_pem(&certificate);
        assert_verified(&store, &root.pem(), UNTRUSTED).await;
    }
}

/// Otherwise every broker and client could issue a certificate for a super user.
#[tokio::test]
async fn version_1_leaf_cannot_sign_others() {
    let root = authority("root", None);
    let alice = issue(params("alice", &[], IsCa::NoCa), Some(&root));
    let issuer = to_pem(&version_1(&alice, &root));
    let version_3 = issue(params(HOST, &[HOST], IsCa::NoCa), Some(&alice));
    for leaf in [broker(&alice), version_3.key().serialize_pem() + &version_3.pem()] {
        for trusted in [root.pem(), root.pem() + &issuer] {
            assert_verified(&leaf, &trusted, UNTRUSTED).await;
            assert_verified(&(leaf.clone() + &issuer), &trusted, Some("only as a root CA")).await;
        }
    }
    assert_verified(
        &(broker(&alice) + &alice.pem()),
        &root.pem(),
        Some("EndEntityUsedAsCa"),
    )
    .await;
}

#[tokio::test]
async fn version_1_is_subject_to_the_path_length_of_its_cas() {
    let root = authority("root", None);
    let limited = issue(
        params("limited", &[], IsCa::Ca(BasicConstraints::Constrained(0))),
        Some(&root),
    );
    let below = authority("below", Some(&limited));
    assert_verified(&(broker(&limited) + &limited.pem()), &root.pem(), None).await;
    let store = broker(&below) + &below.pem() + &limited.pem();
    assert_verified(&store, &root.pem(), Some("PathLenConstraintViolated")).await;
}

#[test]
fn rejection_of_version_1_is_predicted() {
    let (root, other) = (authority("root", None), authority("other", None));
    let chain = pem_certificates(&broker(&root));
    assert_eq!(distrust_reason(&chain, &[root.der().clone()]), None);
    assert_eq!(
        distrust_reason(&chain, &[other.der().clone()]),
        Some("no trusted CA signed it")
    );
}

#[tokio::test]
async fn leaf_that_is_marked_as_a_ca_is_verified_like_another() {
    let (root, other) = (authority("root", None), authority("other", None));
    let store = |params| {
        let leaf = issue(params, Some(&root));
        leaf.key().serialize_pem() + &leaf.pem()
    };
    for names in [&[][..], &[HOST]] {
        assert_verified(&store(params(HOST, names, CA)), &root.pem(), None).await;
        assert_verified(&store(params(HOST, names, CA)), &other.pem(), UNTRUSTED).await;
    }
    let mut for_code = params(HOST, &[HOST], CA);
    for_code.extended_key_usages = vec![ExtendedKeyUsagePurpose::CodeSigning];
    assert_verified(&store(for_code), &root.pem(), Some("InvalidPurpose")).await;
}
