//! Every value that a command writes to a file survives a round trip, or else the command refuses it.

use std::{ffi::OsStr, fs, os::unix::ffi::OsStrExt as _, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use framework::access::{Access, Users};
use harness::{Folder, Node, archipel};
use kernel::Rng;

use crate::support::steady::run;

/// Strings that have a special meaning in one of the file formats.
const SPECIAL: [&str; 20] = [
    "#", " ", "\t", "\n", "\r", "\r\n", "\u{a0}", "\u{2028}", "\u{feff}", "\u{1b}", "*", ":", "=",
    ",", ".", "\"", "'", "\\", "é", " write:*",
];

/// Names with each special text in the middle, and some random ones.
fn names() -> Vec<String> {
    let mut rng = Rng::new(8);
    let mut part = || match usize::try_from(rng.next() % 30).unwrap() {
        index if index < SPECIAL.len() => SPECIAL[index],
        _ => "a",
    };
    let random = (0..20).map(|_| [part(), part(), part()].concat());
    let chosen = ["*#public", "room#", "#room", "007", ".", "a\r"].map(str::to_owned);
    SPECIAL.iter().map(|special| format!("a{special}b")).chain(chosen).chain(random).collect()
}

/// Runs `archipel user`. Returns false if it refuses, and checks that the file is unchanged then.
fn edit_users(file: &Path, arguments: &[&str]) -> bool {
    let before = fs::read(file).ok();
    let ended = harness::run(archipel().arg("user").args(arguments).arg("--file").arg(file));
    let is_refused = ended.code == Some(2) && fs::read(file).ok() == before;
    assert!(ended.status.success() || is_refused, "{arguments:?}: {ended:?}");
    !is_refused
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only interop` runs it"]
fn permissions_and_names_read_back_from_the_users_file() {
    let folder = Folder::new("written-users");
    let file = folder.join("users");
    assert!(edit_users(&file, &["role", "r"]));
    assert!(edit_users(&file, &["add", "ann", "r", "--certificate"]));
    let permitted = |user: &str| Users::open(&file).unwrap().permitted_names(user);
    for name in names() {
        let expected = Some((vec![Bytes::from(name.clone())], vec![Bytes::from("last")]));
        let is_written = edit_users(&file, &["role", "r", &format!("read:{name}"), "write:last"]);
        assert_eq!(is_written, !name.contains(char::is_whitespace), "{name:?}");
        assert!(!is_written || permitted("ann") == expected, "{name:?}: {:?}", permitted("ann"));

        let role = format!("root{name}");
        edit_users(&file, &["role", &role, "read:own"]);
        if edit_users(&file, &["add", "bo", &role, "--certificate"]) {
            assert_eq!(permitted("bo"), Some((vec!["own".into()], vec![])), "{role:?}");
        }
        if edit_users(&file, &["add", &name, "r", "--certificate"]) {
            assert!(Users::open(&file).unwrap().has(&name), "{name:?}");
            assert!(edit_users(&file, &["remove", &name]));
        }
    }
    assert!(edit_users(&file, &["role", "team:ops", "read:ops"]));
    assert!(edit_users(&file, &["add", "bo", "team:ops", "--certificate"]));
    assert_eq!(permitted("bo"), Some((vec!["ops".into()], vec![])));
    assert!(!edit_users(&file, &["role", "read:a", "write:a"]));
    for permissions in [["read:", "read:a"], ["level:all#x", "read:a"], ["read:*#a", "b"]] {
        assert!(!edit_users(&file, &[&["role", "r"][..], &permissions].concat()));
    }
}

#[test]
fn a_permission_that_looks_like_a_list_or_a_pattern_gets_a_warning() {
    let folder = Folder::new("doubtful-users");
    let file = folder.join("users");
    let data = folder.join("data");
    for (permission, advice) in [
        ("write:a,read:b", "separate them with spaces"),
        ("write:a,", "separate them with spaces"),
        ("write:a;b", "separate them with spaces"),
        ("write:*mail", "only at the end"),
        ("write:'mail*'", "only at the end"),
        ("write:\u{201c}mail\u{201d}", "quotes are part"),
        ("write:mail*", ""),
    ] {
        let edited =
            harness::run(archipel().args(["user", "role", "m", permission, "--file"]).arg(&file));
        let mut check = archipel();
        check
            .args(["node", "--system", "queue", "--check", "--users"])
            .arg(&file)
            .arg("--dir")
            .arg(&data);
        for result in [edited, harness::run(&mut check)] {
            assert!(
                result.status.success() && result.stderr.contains(advice),
                "{permission}: {result:?}"
            );
            assert_eq!(
                result.stderr.contains("exactly as written"),
                !advice.is_empty(),
                "{result:?}"
            );
        }
        assert!(fs::read_to_string(&file).unwrap().contains(&format!("role m {permission}\n")));
    }
}

#[test]
fn a_users_file_with_comments_permits_only_what_it_names() {
    let may_read = |permissions: &str, name: &'static str| {
        let text =
            format!("key {:032}#secret\nrole r {permissions}\nuser ann certificate r#hers", 0);
        let users = Users::parse(Path::new("users"), text.into_bytes()).unwrap();
        users.is_allowed("ann", Access::Read, &[name.into()])
    };
    assert!(may_read("read:room#1 # one room", "room#1") && !may_read("read:room#1", "room"));
    assert!(may_read("read:mail# for ann", "mail") && !may_read("#read:mail", "mail"));
    for first in ["read:mail#", "read:a#old", "read:*#public", "write:a#b#", "level:all#"] {
        for comment in ["read:*", "https://wiki/x", "see: read:*", "level:none", "\"read:*\""] {
            assert!(!may_read(&format!("{first} {comment}"), "other"), "{first} {comment}");
        }
    }
    assert!(may_read("read:mail# https://wiki/x", "mail"));
    assert!(may_read("\"read:a#1\" read:b # two", "a#1") && may_read("\"read:a#1\" read:b", "b"));
    // Commands that read all keys check the permission for the empty name.
    assert!(may_read("read:*", "") && !may_read("read:", "") && !may_read("read:*#public", ""));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only interop` runs it"]
fn options_read_back_from_a_printed_configuration() {
    let folder = Folder::new("written-config");
    let file = folder.join("node.toml");
    for name in names() {
        let printed = run(&["node", "--print-config", "--cluster-token", &name, "--dir", &name]);
        assert!(printed.status.success(), "{name:?}: {printed:?}");
        let table: toml::Table = printed.stdout.parse().unwrap();
        assert_eq!(table["cluster-token"].as_str(), Some(name.as_str()));
        fs::write(&file, &printed.stdout).unwrap();
        let again = run(&["node", "--print-config", "--config", file.to_str().unwrap()]);
        assert_eq!(again.stdout, printed.stdout, "{name:?}");
    }
    let not_text = OsStr::from_bytes(b"\xff");
    let printed = harness::run(archipel().args(["node", "--print-config", "--dir"]).arg(not_text));
    assert_eq!(printed.code, Some(2), "{printed:?}");
}

#[test]
fn a_name_reads_back_from_its_certificate() {
    let folder = Folder::new("written-certs");
    for name in names() {
        let ended = run(&["certs", "user", &name, "--dir", folder.path().to_str().unwrap()]);
        assert!(ended.status.success(), "{name:?}: {ended:?}");
        let text = fs::read_to_string(folder.join(format!("{name}.crt"))).unwrap();
        let encoded: String = text.lines().filter(|line| !line.starts_with("-----")).collect();
        let certificate = tls::Certificate::read(&BASE64_STANDARD.decode(encoded).unwrap());
        assert_eq!(certificate.unwrap().name, Some(name));
    }
}

#[test]
fn the_name_of_a_node_reads_back_from_its_data_folder() {
    let folder = Folder::new("written-identity");
    for host in ["a\nb", "a\r"] {
        let ended = run(&["node", "--check", "--trust-network", "--host", host]);
        assert!(ended.stderr.contains("line break"), "{host:?}: {ended:?}");
    }
    let name = names().concat() + "\r";
    let mut node = Node::new(folder.path(), "node");
    node.name.clone_from(&name);
    node.start();
    node.wait_until_ready();
    assert_eq!(host_io::read_identity(&node.folder).unwrap().unwrap().name, name);
}
