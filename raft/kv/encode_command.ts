import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { callerClock } from "../../_internal/time.ts";
import { codecs } from "../../kv/mod.ts";
import { POLICY } from "../_options.ts";
import { encodeEnvelope } from "./_format.ts";

/** Options of a command. */
export interface CommandOptions {
  /**
   * Makes the command take effect once: a later one with this id only gets the first one's outcome.
   * It has 1 to 1,024 characters.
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
}

const MAX_ID_LENGTH = 1024;
const DEFAULT_ID_TTL_MS = 7 * 86_400_000;

export const COMMAND_RULES: OptionRules<CommandOptions> = {
  id: {
    expected: `a string of 1 to ${MAX_ID_LENGTH} characters`,
    test: (id) => typeof id === "string" && id !== "" && id.length <= MAX_ID_LENGTH,
  },
  idTtlMs: { expected: "a positive number", test: (ms) => typeof ms === "number" && ms > 0 },
};

/** Encodes a command that is proposed at `nowMs`. The options are checked already. */
export function encodeCommandAt(
  nowMs: number,
  command: unknown,
  { id, idTtlMs = DEFAULT_ID_TTL_MS }: CommandOptions,
): Uint8Array {
  return encodeEnvelope({
    timeMs: Math.floor(nowMs),
    id: id === undefined ? undefined : codecs.utf8.encode(id),
    idTtlMs: nowMs + idTtlMs > Number.MAX_SAFE_INTEGER ? 0 : Math.ceil(idTtlMs),
    command: codecs.structured.encode(command),
  });
}

/**
 * Encodes a command with the current time, as a proposal for a {@linkcode KvStateMachine}. You need
 * it for `simulate()`; {@linkcode ReplicatedStore.propose} does it for you. A command is any value
 * that `structuredClone()` takes.
 *
 * @throws {EncodingError} For any other value.
 *
 * @see {@linkcode KvStateMachine} for an example.
 */
export function encodeCommand(command: unknown, options: CommandOptions = {}): Uint8Array {
  options = checkOptions("encodeCommand()", options, COMMAND_RULES, POLICY);
  return encodeCommandAt(callerClock.now(), command, options);
}
