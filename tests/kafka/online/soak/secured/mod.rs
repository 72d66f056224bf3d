//! Online migrations of clusters that use Kerberos or OAUTHBEARER on every listener, with short-lived
//! credentials and JKS stores. Slow, so run separately:
//!
//! ```text
//! ./test soak secured
//! ```

mod changes;
#[cfg(feature = "kerberos")]
mod kerberos;
mod oauth;
mod scenario;
mod setup;

#[cfg(feature = "kerberos")]
#[test]
#[ignore = "soak test"]
fn kerberos_cluster_migrates_rolls_back_and_migrates_again() {
    let (realm, cluster) = kerberos::Realm::start();
    scenario::run(&realm, cluster);
}

#[test]
#[ignore = "soak test"]
fn oauth_cluster_migrates_rolls_back_and_migrates_again() {
    let (provider, cluster) = oauth::start();
    scenario::run(&provider, cluster);
}
