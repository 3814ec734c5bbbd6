//! `user`, `role` and `auth`.

use harness::CommandResult;

use super::{Etcdctl, failure};

impl Etcdctl {
    /// Runs a command as a user, as in `anna:secret`.
    fn run_as(&self, user: &str, args: &[&str]) -> CommandResult {
        self.run(&[&["--user", user], args].concat())
    }

    /// Creates a user, with a role that may read and write keys that begin with the user's name.
    fn make_user(&self, name: &str, password: &str) {
        let created =
            self.run_with_input(&["user", "add", name, "--interactive=false"], password).success();
        assert_eq!(created, format!("User {name} created\n"));
        assert_eq!(self.ok(&["role", "add", name]), format!("Role {name} created\n"));
        let grant = ["role", "grant-permission", name, "readwrite", name, "--prefix"];
        assert_eq!(self.ok(&grant), format!("Role {name} updated\n"));
        let granted = self.ok(&["user", "grant-role", name, name]);
        assert_eq!(granted, format!("Role {name} is granted to user {name}\n"));
    }
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn users_and_roles_are_made_shown_and_removed() {
    let etcdctl = Etcdctl::start();
    etcdctl.make_user("anna", "secret");
    assert_eq!(etcdctl.ok(&["user", "list"]), "anna\n");
    assert_eq!(etcdctl.ok(&["role", "list"]), "anna\n");
    assert_eq!(etcdctl.ok(&["user", "get", "anna"]), "User: anna\nRoles: anna\n");
    let role = etcdctl.ok(&["role", "get", "anna"]);
    assert!(role.contains("KV Read:\n\t[anna, annb) (prefix anna)"), "{role}");
    let error = etcdctl.run_failing(&["role", "get", "bert"]);
    assert!(error.contains("etcdserver: role name not found"), "{error}");
    let error = etcdctl.run_failing(&["role", "add", "anna"]);
    assert!(error.contains("etcdserver: role name already exists"), "{error}");
    let error = etcdctl.run_failing(&["user", "get", "bert"]);
    assert!(error.contains("etcdserver: user name not found"), "{error}");
    etcdctl.ok(&["role", "revoke-permission", "anna", "anna", "--prefix"]);
    assert_eq!(
        etcdctl.ok(&["user", "revoke-role", "anna", "anna"]),
        "Role anna is revoked from user anna\n"
    );
    assert_eq!(etcdctl.ok(&["role", "delete", "anna"]), "Role anna deleted\n");
    assert_eq!(etcdctl.ok(&["user", "delete", "anna"]), "User anna deleted\n");
    let error = etcdctl.run_failing(&["auth", "enable"]);
    assert!(error.contains("etcdserver: root user does not exist"), "{error}");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn with_auth_users_can_access_only_their_own_keys() {
    let etcdctl = Etcdctl::start();
    etcdctl.make_user("anna", "secret");
    etcdctl.run_with_input(&["user", "add", "root", "--interactive=false"], "crown").success();
    let granted = etcdctl.ok(&["user", "grant-role", "root", "root"]);
    assert_eq!(granted, "Role root is granted to user root\n");
    assert_eq!(etcdctl.ok(&["auth", "enable"]), "Authentication Enabled\n");
    let error = etcdctl.run_failing(&["get", "anna"]);
    assert!(error.contains("etcdserver: user name is empty"), "{error}");
    let error = failure(etcdctl.run_as("anna:wrong", &["get", "anna"]));
    assert!(
        error.contains("etcdserver: authentication failed, invalid user ID or password"),
        "{error}"
    );
    assert_eq!(etcdctl.run_as("anna:secret", &["put", "anna/1", "a"]).success(), "OK\n");
    let error = failure(etcdctl.run_as("anna:secret", &["put", "other", "a"]));
    assert!(error.contains("etcdserver: permission denied"), "{error}");
    let error = failure(etcdctl.run_as("anna:secret", &["get", "", "--from-key"]));
    assert!(error.contains("etcdserver: permission denied"), "{error}");
    assert_eq!(etcdctl.run_as("root:crown", &["get", "", "--from-key"]).success(), "anna/1\na\n");
    let changed = ["user", "passwd", "anna", "--interactive=false", "--user", "root:crown"];
    assert_eq!(etcdctl.run_with_input(&changed, "better").success(), "Password updated\n");
    assert_eq!(etcdctl.run_as("anna:better", &["get", "anna/1"]).success(), "anna/1\na\n");
    assert_eq!(
        etcdctl.run_as("root:crown", &["auth", "disable"]).success(),
        "Authentication Disabled\n"
    );
    assert_eq!(etcdctl.ok(&["get", "anna/1"]), "anna/1\na\n");
}
