import { checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import { callerClock } from "../../_internal/time.ts";
import { codecs } from "../../kv/mod.ts";
import { POLICY } from "../_options.ts";
import { checkDepth, digestOf } from "./_commands.ts";
import { CURRENT_FORMAT, encodeEnvelope } from "./_format.ts";

/** Options of a command. */
export interface CommandOptions {
  /**
   * Makes the command take effect once: a repetition with this id only gets the first outcome, and
   * a different command is refused. It has 1 to 1,024 characters. All callers share the ids, so put
   * the user's id before a key that a client has chosen.
   *
   * @default {each proposal takes effect}
   */
  id?: string;
  /**
   * The time for which the id and the outcome are kept, in milliseconds of the log's time. It may be
   * `Infinity`.
   *
   * @default {seven days}
   */
  idTtlMs?: number;
  /**
   * With `false`, a command that `apply` refuses leaves its id unused, so a repetition runs again. Use
   * it where the reason can pass, such as a quota. A refusal then says nothing about other attempts.
   *
   * @default {true}
   */
  keepRefusal?: boolean;
  /**
   * The least `version` of a member that knows this command. A member with a lower one stops before
   * the command, and applies it once it is upgraded.
   *
   * @default {1}
   */
  version?: number;
}

const MAX_ID_LENGTH = 1024;
const DEFAULT_ID_TTL_MS = 7 * 86_400_000;

export const COMMAND_RULES: OptionRules<CommandOptions> = {
  id: {
    expected: `a string of 1 to ${MAX_ID_LENGTH} characters`,
    test: (id) => typeof id === "string" && id !== "" && id.length <= MAX_ID_LENGTH,
  },
  idTtlMs: { expected: "a positive number", test: (ms) => typeof ms === "number" && ms > 0 },
  keepRefusal: "boolean",
  version: integer(1),
};

/** Encodes a command that is proposed at `nowMs` of the log's time. The options are checked already. */
export function encodeCommandAt(
  nowMs: number,
  command: unknown,
  { id, idTtlMs = DEFAULT_ID_TTL_MS, keepRefusal, version }: CommandOptions,
  { leadMs = 0, format }: { leadMs?: number; format?: number } = {},
): Uint8Array {
  const encoded = codecs.structured.encode(command);
  checkDepth(command, encoded.length);

  return encodeEnvelope({
    timeMs: Math.floor(nowMs),
    leadMs,
    id: id === undefined ? undefined : codecs.utf8.encode(id),
    idTtlMs: nowMs + idTtlMs > Number.MAX_SAFE_INTEGER ? 0 : Math.ceil(idTtlMs),
    command: encoded,
    digest: id === undefined ? undefined : digestOf(command),
    applyVersion: version,
    forgetsRefusal: keepRefusal === false,
    format,
  });
}

/**
 * Encodes a command with the current time, as a proposal for a {@linkcode KvStateMachine}. You need
 * it for `simulate()`; {@linkcode ReplicatedStore.propose} does it for you. A command is a value
 * for the `structured` encoding of `kv`.
 *
 * @throws {EncodingError} For any other value.
 * @throws {RaftError} `invalid_argument` for a command that nests over 1,000 levels.
 *
 * @see {@linkcode KvStateMachine} for an example.
 */
export function encodeCommand(command: unknown, options: CommandOptions = {}): Uint8Array {
  options = checkOptions("encodeCommand()", options, COMMAND_RULES, POLICY);
  return encodeCommandAt(callerClock.now(), command, options, { format: CURRENT_FORMAT });
}
