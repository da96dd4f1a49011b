/** The Web's `prompt()` and `confirm()` on a terminal. */
import { readSync, writeSync } from "node:fs";
import { blocking } from "./standard_streams.ts";

const LINE_BYTES = 4_096;

export const prompt: (message: string) => string | null = globalThis.prompt ?? ((message) => {
  writeSync(2, `${message} `);
  const line = new Uint8Array(LINE_BYTES);
  // A terminal returns one line from each read.
  const length = blocking(() => readSync(0, line));
  if (length === 0) return null;
  return new TextDecoder().decode(line.subarray(0, length)).replace(/\r?\n$/, "");
});

export const confirm: (message: string) => boolean = globalThis.confirm ??
  ((message) => /^y$/i.test(prompt(`${message} [y/N]`) ?? ""));
