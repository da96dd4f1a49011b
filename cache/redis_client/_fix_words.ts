/**
 * Copies of a caller's bytes. A command is written at the end of the turn at the earliest, and
 * again after a redirection or a lost connection.
 */
import { Buffer } from "node:buffer";
import type { RedisArgument } from "./reply.ts";

function copyOf(bytes: Uint8Array): Uint8Array {
  // Small buffers come from a pool, which is cheaper than memory of their own.
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Returns a word that its caller cannot change. */
export function fixWord<Word extends RedisArgument>(word: Word): Word | Uint8Array {
  return word instanceof Uint8Array ? copyOf(word) : word;
}

/** Copies the bytes among the words of a command. Words without bytes are returned as they are. */
export function fixWords(words: readonly RedisArgument[]): readonly RedisArgument[] {
  for (let i = 0; i < words.length; i++) {
    if (typeof words[i] === "object") return words.map(fixWord);
  }
  return words;
}

/** Copies the pattern in the options of a scan, if it is bytes. */
export function fixMatch<Options extends { match?: RedisArgument }>(options: Options): Options {
  const match = options?.match;
  return match instanceof Uint8Array ? { ...options, match: copyOf(match) } : options;
}
