/** Users in files: lines `user <name> <rule>...`, either in redis.conf or in the file that `aclfile` names. */
import { readFileSync } from "node:fs";
import { resolve } from "@std/path";
import { AclError } from "./_acl_selector.ts";
import { splitRules } from "./_acl_user.ts";
import type { Engine } from "./_engine.ts";
import { reasonOf, replaceContents, SYSTEM_FILES } from "./_files.ts";
import { quote } from "./_monitor.ts";
import { toBytes, utf8 } from "./_values.ts";

/** Defines the users of a server that starts. @throws {AclError} */
export function loadUsers(engine: Engine): void {
  const { acl, config } = engine;
  if (config.text("aclfile") === "") acl.replace(config.users);
  else if (config.users.length > 0) throw new AclError("aclfile and user lines exclude each other");
  else {
    config.set("aclfile", utf8(resolve(config.path("dir"), config.path("aclfile"))));
    loadAclFile(engine);
  }
}

function withAclFile({ config }: Engine, verb: string, use: (path: string) => void): void {
  const path = config.path("aclfile");
  if (path === "") {
    throw new AclError(
      "This Redis instance is not configured to use an ACL file. Without aclfile, CONFIG REWRITE saves the users.",
    );
  }
  try {
    use(path);
  } catch (error) {
    throw new AclError(`Cannot ${verb} the ACL file ${path}: ${reasonOf(error)}`, { cause: error });
  }
}

/** Replaces the users by those of the ACL file. @throws {AclError} Nothing has changed then. */
export function loadAclFile(engine: Engine): void {
  withAclFile(engine, "load", (path) => {
    const lines = readFileSync(path, "latin1").split("\n")
      .map((text, at) => ({ line: at + 1, words: splitRules(text) }));
    engine.acl.replace(lines.filter(({ words }) => words.length > 0));
  });
}

/** Writes the users to the ACL file. @throws {AclError} */
export function saveAclFile(engine: Engine): void {
  const bytes = toBytes(engine.acl.all().join("\n") + "\n");
  withAclFile(engine, "save", (path) => replaceContents(SYSTEM_FILES, path, bytes));
}

/** The `user` lines of CONFIG REWRITE. A default user that `requirepass` describes needs none. */
export function userLines({ acl, config }: Engine): string[] {
  if (config.text("aclfile") !== "") return [];
  const implied = String(acl.impliedDefault());
  return acl.all().filter((user) => String(user) !== implied)
    .map((user) => `user ${user.definition().map(quote).join(" ")}`);
}
