//! Writes the bill of materials as a CycloneDX 1.6 document.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::tree::{Package, Packages};
use crate::lab_modules::{COMPONENTS, Component};

/// The name prefix of our own packages, which are not in any registry.
const OURS: &str = "archipel";

/// The document for a program that contains the packages `linked` and needed `all` for its build. `lock` is the text of
/// Cargo.lock, which has the checksums.
pub(super) fn of(linked: &Packages, all: &Packages, lock: &str) -> String {
    let program = all.iter().find(|(_, package)| package.name == OURS);
    let (program, package) = program.expect("the program is the first of its packages");
    let checksums = checksums(lock);
    let others = all.iter().filter(|(id, _)| *id != program);
    let components: Vec<Value> = others
        .map(|(id, package)| {
            let mut component = component(id, package, "library");
            // Build dependencies can only do harm during the build, not while the program runs.
            component["scope"] =
                if linked.contains_key(id) { "required" } else { "excluded" }.into();
            if let Some(checksum) = checksums.get(id) {
                component["purl"] = format!("pkg:cargo/{id}").into();
                component["hashes"] = json!([{ "alg": "SHA-256", "content": checksum }]);
            }
            component
        })
        .chain(COMPONENTS.iter().map(component_of_modules))
        .collect();
    let dependency = |(id, package): (&String, &Package)| {
        let mut needs: Vec<&str> = package.needs.iter().map(String::as_str).collect();
        if id == program {
            needs.extend(COMPONENTS.iter().map(|component| component.url));
        }
        json!({ "ref": id, "dependsOn": needs })
    };
    let dependencies: Vec<Value> = all.iter().map(dependency).collect();
    let document = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": { "component": component(program, package, "application") },
        "components": components,
        "dependencies": dependencies,
    });
    format!("{document:#}\n")
}

fn component(id: &str, package: &Package, kind: &str) -> Value {
    let mut component = json!({
        "type": kind,
        "bom-ref": id,
        "name": package.name,
        "version": package.version,
        // Old manifests write "or" as a slash.
        "licenses": [{ "expression": package.licence.replace('/', " OR ") }],
    });
    if !package.repository.is_empty() {
        component["externalReferences"] = json!([{ "type": "vcs", "url": package.repository }]);
    }
    component
}

fn component_of_modules(component: &Component) -> Value {
    let (name, version) = component.name_and_version();
    json!({
        "type": "library",
        "bom-ref": component.url,
        "name": name,
        "version": version,
        "licenses": [{ "expression": component.licence }],
        "scope": "required",
        "purl": component.url,
        "hashes": [{ "alg": "SHA-256", "content": component.hash }],
    })
}

/// The checksums of packages from a registry, by name and version.
fn checksums(lock: &str) -> BTreeMap<String, &str> {
    let of = |package| {
        let id = format!("{}@{}", field(package, "name")?, field(package, "version")?);
        Some((id, field(package, "checksum")?))
    };
    lock.split("[[package]]").filter_map(of).collect()
}

/// The value of a field in one package of the lock file.
fn field<'a>(package: &'a str, name: &str) -> Option<&'a str> {
    let value = |line: &'a str| line.strip_prefix(name)?.strip_prefix(" = \"")?.strip_suffix('"');
    package.lines().find_map(value)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::{super::tree::Package, of};

    fn package(name: &str, needs: &[&str]) -> (String, Package) {
        let package = Package {
            name: name.to_owned(),
            version: "1.0.0".to_owned(),
            licence: "MIT/Apache-2.0".to_owned(),
            needs: needs.iter().map(|name| format!("{name}@1.0.0")).collect(),
            ..Package::default()
        };
        (format!("{name}@1.0.0"), package)
    }

    #[test]
    fn build_dependencies_are_excluded_from_the_linked_packages() {
        let linked = [package("archipel", &["bytes"]), package("bytes", &[])];
        let all =
            [package("archipel", &["bytes", "cc"]), package("bytes", &[]), package("cc", &[])];
        let lock = "[[package]]\nname = \"bytes\"\nversion = \"1.0.0\"\nchecksum = \"ab\"\n";
        let text = of(&linked.into(), &all.into(), lock);
        let document: Value = serde_json::from_str(&text).expect("it is JSON");
        let [bytes, cc] = [0, 1].map(|at| &document["components"][at]);
        assert_eq!((&bytes["scope"], &cc["scope"]), (&"required".into(), &"excluded".into()));
        assert_eq!(bytes["hashes"][0]["content"], "ab");
        assert_eq!(bytes["licenses"][0]["expression"], "MIT OR Apache-2.0");
        assert_eq!(document["metadata"]["component"]["name"], "archipel");
        assert_eq!(document["dependencies"][0]["dependsOn"][1], "cc@1.0.0");
        let python = &document["components"][2];
        assert_eq!((&python["name"], &python["scope"]), (&"cpython".into(), &"required".into()));
        assert_eq!(document["dependencies"][0]["dependsOn"][2], python["bom-ref"]);
    }
}
