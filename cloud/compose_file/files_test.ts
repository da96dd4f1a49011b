// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { basename, join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { ComposeError } from "./compose_error.ts";
import { Files } from "./files.ts";
import { readProject, servicesOf } from "./project.ts";

ifAllowed.test("`Files` finds only what is of the right kind and size, and inside its root", () => {
  using folder = folderWith({ "root/app/a": "text", "root/b": "", "outside/c": "" });
  const root = join(folder.path, "root");
  Deno.symlinkSync(join(folder.path, "outside"), join(root, "link"), { type: "junction" });
  const files = new Files(root, root).from("app");

  assertEquals(files.find("../b", "file"), join(root, "b"));
  assertEquals(files.find("none", "file"), undefined);
  assertEquals(files.context("."), join(root, "app"));
  assertEquals(files.read("a", 4).length, 4);
  const cases = [
    [() => files.find("../../outside/c", "file"), "is outside the repository"],
    [() => files.find("../link/c", "file"), "is a link that leads out"],
    [() => files.find("a", "folder"), "is not a folder"],
    [() => files.find(".", "file"), "is not a file"],
    [() => files.read("none"), 'there is no file "none"'],
    [() => files.read("a", 3), "is larger than 3 bytes"],
  ];
  for (const [step, reason] of cases) assertThrows(step, ComposeError, reason);
});

ifAllowed.test("`readProject()` finds the nearest file with its override, unless `COMPOSE_FILE` names others", () => {
  using folder = folderWith({
    "docker-compose.yml": "name: found",
    "compose.override.yaml": "",
    "a.yaml": "name: $NAME",
    "b.yaml": "",
    ".env": "NAME=usual",
    "other.env": "NAME=other",
    "sub/.env/bin": "",
  });
  const at = (name) => join(folder.path, name);
  const read = (options) => {
    const { name, paths } = readProject({ folder: folder.path, env: {}, ...options });
    return [name, ...paths.map((path) => basename(path))];
  };

  assertEquals(read({ folder: at("sub") }), [
    "found",
    "docker-compose.yml",
    "compose.override.yaml",
  ]);
  const env = { COMPOSE_FILE: `${at("a.yaml")}|${at("b.yaml")}`, COMPOSE_PATH_SEPARATOR: "|" };
  assertEquals(read({ env }), ["usual", "a.yaml", "b.yaml"]);
  assertEquals(read({ env, envFiles: [at("other.env")] })[0], "other");
  assertEquals(read({ env: { ...env, COMPOSE_PROJECT_NAME: "set" } })[0], "set");
  assertEquals(read({ env, name: "given" })[0], "given");
  assertEquals(read({ folder: at("sub"), files: [at("b.yaml")] })[0], "sub");

  Deno.writeTextFileSync(at(".env"), `COMPOSE_FILE='${at("b.yaml")}'`);
  assertEquals(read({}).slice(1), ["b.yaml"]);
  assertThrows(() => read({ env, folder: at("none") }), ComposeError, "there is no folder");
});

ifAllowed.test("a project's mistakes name their file from the root", () => {
  const cases = {
    "[a]": "the file needs at least one service",
    "services: {}": "the file needs at least one service",
    "include: [compose.yaml]": "the files include each other in a circle",
    "include: [{ path: [] }]": "compose.yaml:1: include[0]: needs a path",
    "services: { a: { extends: a } }": "the services extend each other in a circle",
    "a: 'open": "compose.yaml:1: ",
  };
  for (const [text, reason] of Object.entries(cases)) {
    using folder = folderWith({ "compose.yaml": text });
    const options = { files: [join(folder.path, "compose.yaml")], env: {}, root: folder.path };
    assertThrows(() => servicesOf(readProject(options)), ComposeError, reason);
  }

  using folder = folderWith({});
  const options = { files: [join(folder.path, "none.yaml")], env: {}, root: folder.path };
  const { message, code } = assertThrows(() => readProject(options));
  assertEquals([message, code], ['none.yaml: there is no file "none.yaml"', "not_found"]);
});
