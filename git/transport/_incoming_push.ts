/**
 * A push as the server sees it: the request, and the answer that builds up (gitprotocol-pack).
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, fromByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { PacketStream } from "./packet_stream.ts";
import { FLUSH, MAX_PAYLOAD, packet, sideBand } from "./pkt_line.ts";
import type { PushCommand } from "./receive_pack.ts";

/** Most ref commands in one push unless the options say otherwise. */
const MAX_COMMANDS = 1_000_000;
const MAX_OPTIONS = 10_000;
const MAX_SHALLOW = 1_000_000;

function append<T>(list: T[], item: T, limit: number, what: string): void {
  if (list.length >= limit) throw new GitError("limit", `too many ${what}`);
  list.push(item);
}

/** A line of UTF-8 with its newline, cut between two characters if one packet cannot hold it. */
function fitted(line: ByteString): ByteString {
  if (line.length < MAX_PAYLOAD) return `${line}\n`;

  const ending = "...\n";
  return line.slice(0, MAX_PAYLOAD - ending.length).replace(/[\xc0-\xff][\x80-\xbf]{0,3}$/, "") +
    ending;
}

async function* section(stream: PacketStream): AsyncGenerator<ByteString> {
  for (;;) {
    const line = await stream.line();
    if (line === undefined || line === "flush") return;
    yield line;
  }
}

/** The commands of a push, and the verdicts on them so far. */
export class IncomingPush {
  readonly options: ByteString[] = [];
  /** The ends of the client's history. */
  readonly shallow: ObjectId[] = [];
  /** Why the pack was not stored. */
  packFailure: string | undefined;
  /** Whether the refs that have not been written yet stay as they are. */
  isHalted = false;
  readonly #commands: PushCommand[] = [];
  readonly #refusals = new Map<PushCommand, string>();
  readonly #messages: Uint8Array[] = [];
  #capabilities = new Set<string>();

  /** Reads a request up to its pack. Throws `GitError` ("protocol", "limit"). */
  static async read(
    stream: PacketStream,
    hexSize: number,
    maxCommands: number = MAX_COMMANDS,
  ): Promise<IncomingPush> {
    const id = `[0-9a-f]{${hexSize}}`;
    const command = `(?<oldId>${id}) (?<newId>${id}) (?<name>[^\\0]+)`;
    const grammar = new RegExp(`^(?:${command}|shallow (?<end>${id}))(?:\\0(?<words>.*))?$`, "s");
    const push = new IncomingPush();

    for await (const line of section(stream)) {
      const { oldId, newId, name, end, words } = grammar.exec(line)?.groups ?? {};
      if (oldId && newId && name) {
        append(push.#commands, { name, oldId, newId }, maxCommands, "ref commands");
      } else if (end) append(push.shallow, end, MAX_SHALLOW, "shallow lines");
      else throw new GitError("protocol", `expected a ref command, got '${line.split("\0")[0]}'`);
      if (words) push.#capabilities = new Set(words.trim().split(" "));
    }

    if (push.#capabilities.has("push-options")) {
      for await (const line of section(stream)) {
        append(push.options, line, MAX_OPTIONS, "push options");
      }
    }
    return push;
  }

  get isAtomic(): boolean {
    return this.#capabilities.has("atomic");
  }

  get hasSideBand(): boolean {
    return this.#capabilities.has("side-band-64k");
  }

  /** All commands, also those that have been refused. */
  get requested(): readonly PushCommand[] {
    return this.#commands;
  }

  /** The commands against which nothing speaks so far. */
  get standing(): PushCommand[] {
    return this.#commands.filter((command) => this.#verdict(command) === undefined);
  }

  #verdict(command: PushCommand): string | undefined {
    if (this.packFailure !== undefined) return "unpacker error";
    const fallsWithOthers = this.isAtomic && this.#refusals.size > 0;
    return this.#refusals.get(command) ?? (fallsWithOthers ? "atomic push failure" : undefined);
  }

  /** Refuses commands if there is a reason. */
  refuse(commands: readonly PushCommand[], reason: string | undefined): void {
    if (reason === undefined) return;
    for (const command of commands) this.#refusals.set(command, reason);
  }

  /** Queues text for the user. */
  say(text: ByteString): void {
    if (this.hasSideBand) this.#messages.push(...sideBand(2, fromByteString(text)));
  }

  takeMessages(): Uint8Array[] {
    return this.#messages.splice(0);
  }

  /** The packets that end the answer. */
  report(): Uint8Array[] {
    const verdicts = this.#commands.map((command) => {
      const reason = this.#verdict(command);
      return packet(
        reason === undefined ? `ok ${command.name}\n` : fitted(`ng ${command.name} ${reason}`),
      );
    });
    const report = concat([
      packet(`unpack ${this.packFailure ?? "ok"}\n`),
      ...verdicts,
      FLUSH,
    ]);

    const isWanted = ["report-status", "report-status-v2"].some((name) =>
      this.#capabilities.has(name)
    );
    if (this.hasSideBand) return [...isWanted ? sideBand(1, report) : [], FLUSH];
    return isWanted ? [report] : [];
  }
}
