/** A user: its passwords and selectors, and the rules of ACL SETUSER that change them. */
import { createHash } from "node:crypto";
import { isSameDigest } from "../../../_internal/net/secret.ts";
import { AclError, type Denial, Selector, SEPARATORS } from "./selector.ts";
import type { Command, CommandTable } from "../_command.ts";
import { toBytes } from "../data/values.ts";
import type { Config } from "../_config.ts";

/** Most passwords, and most selectors, of one user. */
const MAX_ITEMS = 1_000;

function sha256(password: string): string {
  return createHash("sha256").update(toBytes(password)).digest("hex");
}

/** The parts of the engine that a user needs. */
export interface UserHost {
  readonly config: Config;
  readonly commands: CommandTable;
}

/** A user. It never changes once it is in use: {@linkcode User.with} makes its successor. */
export class User {
  isEnabled = false;
  /** Whether any password is accepted. */
  noPassword = false;
  /** Whether no request needs a check. */
  isUnrestricted = false;
  /** SHA-256 of each password, in hexadecimal. */
  hashes: Set<string> = new Set<string>();
  /** The root selector, then those in parentheses. One of them has to allow the whole request. */
  selectors: Selector[];
  /** Only reported: payloads are always checked. */
  #sanitize = "sanitize-payload";

  /** A user that is disabled and may run nothing. @throws {AclError} for a name that a file cannot hold. */
  constructor(readonly engine: UserHost, readonly name: string) {
    if (SEPARATORS.test(name)) {
      throw new AclError("Usernames can't contain spaces or null characters");
    }
    if (name === "") throw new AclError("Usernames can't be empty");
    this.selectors = [this.#selector([])];
  }

  /** This user with further rules. @throws {AclError} */
  with(rules: readonly string[]): User {
    const next = new User(this.engine, this.name);
    next.isEnabled = this.isEnabled;
    next.noPassword = this.noPassword;
    next.hashes = new Set(this.hashes);
    next.selectors = this.selectors.with(0, this.selectors[0]!.clone());
    next.#sanitize = this.#sanitize;
    for (const rule of joinSelectors(rules)) {
      try {
        next.#apply(rule);
      } catch (error) {
        if (!(error instanceof AclError)) throw error;
        throw new AclError(`Error in ACL SETUSER modifier '${rule}': ${error.message}`);
      }
    }
    next.isUnrestricted = next.selectors.some((selector) => selector.isUnrestricted);
    return next;
  }

  #apply(rule: string): void {
    const word = rule.toLowerCase();
    if (word === "on" || word === "off") this.isEnabled = word === "on";
    else if (word === "nopass" || word === "resetpass") {
      this.noPassword = word === "nopass";
      this.hashes.clear();
    } else if (word === "reset") {
      for (const each of ["off", "resetpass", "sanitize-payload"]) this.#apply(each);
      this.selectors = [this.#selector([])];
    } else if (word === "sanitize-payload" || word === "skip-sanitize-payload") {
      this.#sanitize = word;
    } else if (word === "clearselectors") this.selectors.length = 1;
    else if (/^[><#!]/.test(rule)) this.#changePassword(rule[0]!, rule.slice(1));
    else if (rule[0] === "(") this.selectors.push(this.#selector(splitRules(rule.slice(1, -1))));
    else if (rule !== "") this.selectors[0]!.apply(rule, this.engine.commands);
    if (Math.max(this.hashes.size, this.selectors.length) > MAX_ITEMS) {
      throw new AclError(`A user has at most ${MAX_ITEMS} passwords and ${MAX_ITEMS} selectors`);
    }
  }

  #selector(rules: readonly string[]): Selector {
    const { config, commands } = this.engine;
    const selector = new Selector();
    for (const rule of [config.text("acl-pubsub-default"), ...rules]) {
      // Read back from a file, it would end the selector.
      if (rule.endsWith(")")) throw new AclError("Syntax error");
      selector.apply(rule, commands);
    }
    return selector;
  }

  #changePassword(mark: string, text: string): void {
    const hash = mark === "#" || mark === "!" ? text : sha256(text);
    if (!/^[0-9a-f]{64}$/.test(hash)) {
      throw new AclError(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
      );
    }
    if (mark === ">" || mark === "#") {
      this.hashes.add(hash);
      this.noPassword = false;
    } else if (!this.hashes.delete(hash)) {
      throw new AclError("The password you are trying to remove from the user does not exist");
    }
  }

  /** Whether it may log in with a password. */
  accepts(password: string): boolean {
    const given = toBytes(sha256(password));
    const isKnown = [...this.hashes].some((hash) => isSameDigest(toBytes(hash), given));
    return this.isEnabled && (this.noPassword || isKnown);
  }

  /** Why it may not make a request, or undefined: the reason of the selector that got furthest. */
  denial(command: Command, args: string[]): Denial | undefined {
    let furthest: Denial | undefined;
    for (const selector of this.selectors) {
      const denial = selector.denial(command, args);
      if (denial === undefined) return undefined;
      if (furthest === undefined || denial.at > furthest.at) furthest = denial;
    }
    return furthest;
  }

  /** Whether a request may read keys that it does not name, as SORT does by patterns. */
  mayReadAnyKey(command: Command, args: string[]): boolean {
    return this.selectors.some((each) =>
      each.readsAllKeys && each.denial(command, args) === undefined
    );
  }

  /** Whether it may listen to all of some channels or patterns. */
  mayListen(channels: Iterable<string>, arePatterns: boolean): boolean {
    return [...channels].every((name) =>
      this.selectors.some((each) => each.allowsChannel(name, arePatterns))
    );
  }

  /** Its flags, as ACL GETUSER shows them. */
  flags(): string[] {
    return [this.isEnabled ? "on" : "off", ...this.noPassword ? ["nopass"] : [], this.#sanitize];
  }

  /** Its name, and the rules that make an equal user. */
  definition(): string[] {
    const [root, ...others] = this.selectors;
    return [
      this.name,
      ...this.flags(),
      ...[...this.hashes].map((hash) => `#${hash}`),
      ...root!.rules(),
      ...others.map((selector) => `(${selector.rules().join(" ")})`),
    ];
  }

  /** Its line in ACL LIST and in an ACL file. */
  toString(): string {
    return `user ${this.definition().join(" ")}`;
  }
}

/** The words of a selector, or of a line of an ACL file. */
export function splitRules(text: string): string[] {
  return text.match(/[^ \t-\r]+/g) ?? [];
}

/** Makes one rule of the words of each selector. @throws {AclError} */
function joinSelectors(words: readonly string[]): string[] {
  const rules: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const start = at;
    while (words[start]![0] === "(" && !words[at]!.endsWith(")")) {
      if (++at < words.length) continue;
      throw new AclError(`Unmatched parenthesis in acl selector starting at '${words[start]}'.`);
    }
    rules.push(words.slice(start, at + 1).join(" "));
  }
  return rules;
}
