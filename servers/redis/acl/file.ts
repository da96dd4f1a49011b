/** Users in files: lines `user <name> <rule>...`, either in redis.conf or in the file that `aclfile` names. */
import { resolve } from "@std/path";
import { TextEncodingError } from "../../../_internal/decode_text.ts";
import { replaceSharedContents } from "../../../_internal/disk/replace_contents.ts";
import { AclError } from "./selector.ts";
import { splitRules } from "./user.ts";
import { reasonOf } from "../persistence/files.ts";
import { quote } from "../_quote.ts";
import { toBytes, toByteString, utf8 } from "../data/values.ts";
import type { Config } from "../_config.ts";
import type { Acl } from "./acl.ts";

const UTF8_MARK = "\xef\xbb\xbf";
const UTF16_MARK = /^(?:\xff\xfe|\xfe\xff)/;

/** The parts of the engine that files of users need. */
export interface AclFileHost {
  readonly config: Config;
  readonly acl: Pick<Acl, "all" | "impliedDefault" | "replace">;
}

/** Defines the users of a server that starts. @throws {AclError} */
export function loadUsers(engine: AclFileHost): void {
  const { acl, config } = engine;
  if (config.text("aclfile") === "") acl.replace(config.users);
  else if (config.users.length > 0) throw new AclError("aclfile and user lines exclude each other");
  else {
    config.set("aclfile", utf8(resolve(config.path("dir"), config.path("aclfile"))));
    loadAclFile(engine);
  }
}

function withAclFile({ config }: AclFileHost, verb: string, use: (path: string) => void): void {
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

/** The file as a byte string. It is not decoded, since rules may hold any bytes, and ACL SAVE writes them so. */
function readRules(path: string): string {
  const text = toByteString(Deno.readFileSync(path));
  if (UTF16_MARK.test(text)) throw new TextEncodingError("it");
  return text.startsWith(UTF8_MARK) ? text.slice(UTF8_MARK.length) : text;
}

/** Replaces the users by those of the ACL file. @throws {AclError} Nothing has changed then. */
export function loadAclFile(engine: AclFileHost): void {
  withAclFile(engine, "load", (path) => {
    const lines = readRules(path).split("\n")
      .map((text, at) => ({ line: at + 1, words: splitRules(text) }));
    engine.acl.replace(lines.filter(({ words }) => words.length > 0));
  });
}

/** Writes the users to the ACL file. @throws {AclError} */
export function saveAclFile(engine: AclFileHost): void {
  const bytes = toBytes(engine.acl.all().join("\n") + "\n");
  withAclFile(engine, "save", (path) => replaceSharedContents(path, bytes));
}

/** The `user` lines of CONFIG REWRITE. A default user that `requirepass` describes needs none. */
export function userLines({ acl, config }: AclFileHost): string[] {
  if (config.text("aclfile") !== "") return [];
  const implied = String(acl.impliedDefault());
  return acl.all().filter((user) => String(user) !== implied)
    .map((user) => `user ${user.definition().map(quote).join(" ")}`);
}
