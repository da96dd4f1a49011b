// The commands of the replication protocol (PostgreSQL 15, section 55.4). Their key words are in upper case;
// anything else on a replication connection is SQL.
import { SqlError, unsupported } from "../sql_error.ts";
import { truncateName } from "../syntax/lexer.ts";
import type { PluginOption } from "./plugin.ts";

export type ReplicationCommand =
  | { kind: "IDENTIFY_SYSTEM" }
  | { kind: "READ_REPLICATION_SLOT"; name: string }
  | { kind: "DROP_REPLICATION_SLOT"; name: string; waits: boolean }
  | { kind: "ALTER_REPLICATION_SLOT"; name: string; options: PluginOption[] }
  | { kind: "START_REPLICATION"; name: string; lsn: number; options: PluginOption[] }
  | {
    kind: "CREATE_REPLICATION_SLOT";
    name: string;
    isTemporary: boolean;
    plugin: string;
    options: PluginOption[];
  };

const KINDS = [
  "IDENTIFY_SYSTEM",
  "READ_REPLICATION_SLOT",
  "DROP_REPLICATION_SLOT",
  "ALTER_REPLICATION_SLOT",
  "START_REPLICATION",
  "CREATE_REPLICATION_SLOT",
] as const;
const PHYSICAL_KINDS = ["BASE_BACKUP", "TIMELINE_HISTORY", "UPLOAD_MANIFEST"];
/** The words that stood for options before version 15. */
const OLD_OPTIONS = new Map<string, PluginOption>([
  ["EXPORT_SNAPSHOT", ["snapshot", "export"]],
  ["NOEXPORT_SNAPSHOT", ["snapshot", "nothing"]],
  ["USE_SNAPSHOT", ["snapshot", "use"]],
  ["TWO_PHASE", ["two_phase", undefined]],
]);
const TOKEN = /[\da-f]+\/[\da-f]+|[\w$\u0080-\uffff]+|"(?:[^"]|"")*"|'(?:[^']|'')*'|\S/gi;

class CommandParser {
  /** The last comes first. */
  readonly #tokens: string[];

  constructor(text: string) {
    this.#tokens = (text.match(TOKEN) ?? []).reverse();
  }

  accept(token: string): boolean {
    const isNext = this.#tokens.at(-1) === token;
    if (isNext) this.#tokens.pop();
    return isNext;
  }

  expect(token: string): void {
    if (!this.accept(token)) this.#fail();
  }

  end(): void {
    this.accept(";");
    if (this.#tokens.length > 0) this.#fail();
  }

  name(): string {
    const token = this.#take(/^(?:[a-z_\u0080-\uffff]|".+"$)/is);
    return truncateName(
      token[0] === '"' ? token.slice(1, -1).replaceAll('""', '"') : token.toLowerCase(),
    );
  }

  lsn(): number {
    const [high, low] = this.#take(/^\w+\/\w+$/).split("/").map((half) => parseInt(half, 16));
    return high! * 2 ** 32 + low!;
  }

  /** A list in parentheses, if there is one. Only the options of a slot may have a value without quotes. */
  options(allowsWords: boolean): PluginOption[] {
    const options: PluginOption[] = [];
    if (!this.accept("(")) return options;
    do options.push([this.name(), this.#value(allowsWords)]); while (this.accept(","));
    this.expect(")");
    return options;
  }

  oldOptions(): PluginOption[] {
    const options: PluginOption[] = [];
    while (OLD_OPTIONS.has(this.#tokens.at(-1)!)) {
      options.push(OLD_OPTIONS.get(this.#tokens.pop()!)!);
    }
    return options;
  }

  #value(allowsWords: boolean): string | undefined {
    const next = this.#tokens.at(-1) ?? "";
    if (next === "," || next === ")") return undefined;
    if (allowsWords && next[0] !== "'") {
      return /^\d+$/.test(next) ? this.#tokens.pop() : this.name();
    }
    return this.#take(/^'.*'$/s).slice(1, -1).replaceAll("''", "'");
  }

  #take(pattern: RegExp): string {
    const token = this.#tokens.pop() ?? "";
    return pattern.test(token) ? token : this.#fail();
  }

  #fail(): never {
    throw new SqlError("42601", "syntax error");
  }
}

function parseArguments(p: CommandParser, kind: ReplicationCommand["kind"]): ReplicationCommand {
  if (kind === "IDENTIFY_SYSTEM") return { kind };
  if (kind === "START_REPLICATION") {
    const name = p.accept("SLOT") ? p.name() : undefined;
    if (name === undefined || !p.accept("LOGICAL")) throw unsupported("physical replication");
    return { kind, name, lsn: p.lsn(), options: p.options(false) };
  }

  const name = p.name();
  if (kind === "READ_REPLICATION_SLOT") return { kind, name };
  if (kind === "DROP_REPLICATION_SLOT") return { kind, name, waits: p.accept("WAIT") };
  if (kind === "ALTER_REPLICATION_SLOT") return { kind, name, options: p.options(true) };
  const isTemporary = p.accept("TEMPORARY");
  if (p.accept("PHYSICAL")) throw unsupported("physical replication");
  p.expect("LOGICAL");
  return {
    kind,
    name,
    isTemporary,
    plugin: p.name(),
    options: [...p.options(true), ...p.oldOptions()],
  };
}

/** Returns nothing for SQL. */
export function parseReplicationCommand(text: string): ReplicationCommand | undefined {
  const word = /^\s*(\w*)/.exec(text)![1]!;
  if (PHYSICAL_KINDS.includes(word)) throw unsupported(`physical replication (${word})`);
  const kind = KINDS.find((one) => one === word);
  if (!kind) return undefined;

  const p = new CommandParser(text);
  p.expect(kind);
  const command = parseArguments(p, kind);
  p.end();
  return command;
}
