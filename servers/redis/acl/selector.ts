/** A selector: commands, keys and channels that are allowed together. */
import { type Command, type CommandTable, keyPositions } from "../_command.ts";
import { FLAG } from "../_flags.ts";
import { globMatch } from "../_glob.ts";
import { keyFlags } from "../_key_flags.ts";

/** A rule, or a definition of users, that is refused. */
export class AclError extends Error {
  /** Always `"AclError"`. */
  override readonly name = "AclError";
}

/** Why a request is not allowed. */
export interface Denial {
  reason: "command" | "key" | "channel";
  /** The name of the command, key or channel. */
  object: string;
  /** Its position in the request. */
  at: number;
}

/** Characters that no name or pattern has, since they would split it in an ACL file. */
export const SEPARATORS = /[ \t-\r\0]/;

const READ = 1;
const WRITE = 2;
const KEY_PREFIXES = ["", "%R~", "%W~", "~"];
const NEEDED_BY_FLAG: Record<string, number> = {
  access: READ,
  insert: WRITE,
  update: WRITE,
  delete: WRITE,
};
const ALIASES = new Map([
  ["allkeys", "~*"],
  ["allchannels", "&*"],
  ["allcommands", "+@all"],
  ["nocommands", "-@all"],
]);
const UNKNOWN_NAME = "Unknown command or category name in ACL";
/** Most command rules, and most patterns of each kind, in one selector. */
const MAX_RULES = 10_000;

/** A set of permissions; a new one allows nothing. */
export class Selector {
  #allCommands = false;
  #allKeys = false;
  #allChannels = false;
  /** Rules by command or category, oldest first; of those that concern a request the newest decides. */
  #commands = new Map<string, { allows: boolean; rank: number }>();
  #rank = 0;
  /** `READ` and `WRITE` bits by pattern. */
  #keys = new Map<string, number>();
  #channels = new Set<string>();

  /** A copy that changes on its own. */
  clone(): Selector {
    const copy = new Selector();
    copy.#allCommands = this.#allCommands;
    copy.#allKeys = this.#allKeys;
    copy.#allChannels = this.#allChannels;
    copy.#commands = new Map(this.#commands);
    copy.#rank = this.#rank;
    copy.#keys = new Map(this.#keys);
    copy.#channels = new Set(this.#channels);
    return copy;
  }

  /** Applies one rule. @throws {AclError} */
  apply(rule: string, table: CommandTable): void {
    const word = ALIASES.get(rule.toLowerCase()) ?? lowerAscii(rule);
    if (SEPARATORS.test(rule)) throw new AclError("Syntax error");
    if (word === "~*" || word === "resetkeys") {
      this.#allKeys = word === "~*";
      this.#keys.clear();
    } else if (word === "&*" || word === "resetchannels") {
      this.#allChannels = word === "&*";
      this.#channels.clear();
    } else if (word === "+@all" || word === "-@all") {
      this.#allCommands = word === "+@all";
      this.#commands.clear();
    } else if (/^[+-]/.test(word)) this.#addCommand(word.slice(1), word[0] === "+", table);
    else if (word[0] === "&") this.#addChannel(rule.slice(1));
    else this.#addKey(rule);
    if (Math.max(this.#commands.size, this.#keys.size, this.#channels.size) > MAX_RULES) {
      throw new AclError(`A selector has at most ${MAX_RULES} rules of one kind`);
    }
  }

  #addCommand(name: string, allows: boolean, table: CommandTable): void {
    if (table.find(name) !== undefined) {
      for (const old of this.#commands.keys()) {
        if (old.startsWith(`${name}|`)) this.#commands.delete(old);
      }
    } else if (!table.categories.includes(name)) checkFirstArgument(name, allows, table);
    this.#commands.delete(name);
    this.#commands.set(name, { allows, rank: ++this.#rank });
  }

  #addKey(rule: string): void {
    const match = /^(?:%([RW]+))?~/i.exec(rule);
    if (match === null) throw new AclError("Syntax error");
    if (this.#allKeys) throw afterWildcard("keys", "patterns");
    const [prefix, letters = "RW"] = match;
    const pattern = rule.slice(prefix.length);
    const bits = (/R/i.test(letters) ? READ : 0) | (/W/i.test(letters) ? WRITE : 0);
    this.#keys.set(pattern, bits | (this.#keys.get(pattern) ?? 0));
  }

  #addChannel(pattern: string): void {
    if (this.#allChannels) throw afterWildcard("channels", "channels");
    this.#channels.add(pattern);
  }

  /** Whether it allows every request. */
  get isUnrestricted(): boolean {
    return this.#allCommands && this.#allKeys && this.#allChannels && this.#commands.size === 0;
  }

  /** Whether it allows reading any key. */
  get readsAllKeys(): boolean {
    return this.#allKeys || ((this.#keys.get("*") ?? 0) & READ) !== 0;
  }

  /** Why it does not allow a request, or undefined. */
  denial(command: Command, args: string[]): Denial | undefined {
    if ((command.flags & FLAG.noAuth) === 0 && !this.#allowsCommand(command, args)) {
      return { reason: "command", object: command.fullName, at: 0 };
    }
    if (command.group === "pubsub") return this.#deniedChannel(command, args);
    if (this.#allKeys) return undefined;
    // A request whose keys cannot be found is malformed, and its command refuses it.
    const at = keyPositions(command, args)
      ?.find((at, nth) => !this.#allowsKey(args[at]!, keyFlags(command, nth, args)));
    return at === undefined ? undefined : { reason: "key", object: args[at]!, at };
  }

  #allowsCommand({ fullName, container, categories }: Command, args: string[]): boolean {
    if (this.#commands.size === 0) return this.#allCommands;
    let newest = { allows: this.#allCommands, rank: 0 };
    const related = container ?? `${fullName}|${lowerAscii(args[1] ?? "")}`;
    for (const name of [fullName, related, ...categories]) {
      const rule = this.#commands.get(name);
      if (rule !== undefined && rule.rank > newest.rank) newest = rule;
    }
    return newest.allows;
  }

  #allowsKey(key: string, flags: readonly string[]): boolean {
    const needed = flags.reduce((bits, flag) => bits | (NEEDED_BY_FLAG[flag] ?? 0), 0);
    for (const [pattern, bits] of this.#keys) {
      if ((bits & needed) === needed && globMatch(pattern, key)) return true;
    }
    return false;
  }

  #deniedChannel({ name }: Command, args: string[]): Denial | undefined {
    const end = name.endsWith("publish") ? 2 : /^[ps]?subscribe$/.test(name) ? args.length : 0;
    for (let at = 1; at < end; at++) {
      const object = args[at]!;
      if (!this.allowsChannel(object, name === "psubscribe")) {
        return { reason: "channel", object, at };
      }
    }
    return undefined;
  }

  /** Whether it allows a channel; a pattern of PSUBSCRIBE has to equal one of its own. */
  allowsChannel(channel: string, isPattern: boolean): boolean {
    if (this.#allChannels) return true;
    if (isPattern) return this.#channels.has(channel);
    for (const pattern of this.#channels) if (globMatch(pattern, channel)) return true;
    return false;
  }

  /** Its rules by kind, as ACL GETUSER shows them. */
  describe(): Record<"commands" | "keys" | "channels", string[]> {
    const commands = [...this.#commands].map(([name, { allows }]) => (allows ? "+" : "-") + name);
    const keys = [...this.#keys].map(([pattern, bits]) => KEY_PREFIXES[bits] + pattern);
    return {
      commands: [this.#allCommands ? "+@all" : "-@all", ...commands],
      // A pattern after `~*` could not be read back.
      keys: this.#allKeys || keys.includes("~*") ? ["~*"] : keys,
      channels: this.#allChannels ? ["&*"] : [...this.#channels].map((pattern) => `&${pattern}`),
    };
  }

  /** The rules that make an equal selector. */
  rules(): string[] {
    const { commands, keys, channels } = this.describe();
    return [...keys, ...this.#allChannels ? [] : ["resetchannels"], ...channels, ...commands];
  }
}

/** Lower case of a byte string: `toLowerCase()` would change bytes of UTF-8 too. */
function lowerAscii(bytes: string): string {
  return bytes.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/** Checks a rule such as `+select|0`, which allows a command with one first argument. @throws {AclError} */
function checkFirstArgument(name: string, allows: boolean, table: CommandTable): void {
  const bar = name.lastIndexOf("|");
  const command = allows && bar > 0 ? table.find(name.slice(0, bar)) : undefined;
  if (command === undefined) throw new AclError(UNKNOWN_NAME);
  if (command.container !== undefined) {
    throw new AclError("Allowing first-arg of a subcommand is not supported");
  }
  if (name.endsWith("|")) throw new AclError("Syntax error");
  if (command.children !== undefined) throw new AclError(UNKNOWN_NAME);
}

function afterWildcard(kind: string, items: string): AclError {
  return new AclError(
    `Adding a pattern after the * pattern (or the 'all${kind}' flag) is not valid and does ` +
      `not have any effect. Put 'reset${kind}' first to allow only some ${items}`,
  );
}
