/**
 * `git patch-id`: a hash of each patch that ignores line numbers and white space.
 *
 * @module
 */
import { type ByteString, fromByteString, splitLines, toHex } from "../_bytes.ts";
import { SHA1 } from "../objects/hash_algorithm.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** The part of one file's patch that is hashed. */
function essence(text: ByteString, verbatim: boolean): ByteString {
  let out = "", blobs = "", left = 0, inHeader = true;
  for (const line of splitLines(text)) {
    const hunk = /^@@ -\d+(?:,(\d+))? \+\d+(?:,(\d+))?/.exec(line);
    if (hunk !== null) [left, inHeader] = [Number(hunk[1] ?? 1) + Number(hunk[2] ?? 1), false];
    else if (line.startsWith("\\ ")) out += verbatim ? line : "";
    else if (inHeader && line.startsWith("index ")) blobs = line.split(/\s/)[1]!.replace("..", "");
    else if (inHeader && /^(GIT binary patch|Binary files)/.test(line)) return out + blobs;
    else if (inHeader ? !/^([a-z]|--- |\+\+\+ )/i.test(line) : left <= 0) break;
    else {
      left -= line[0] === " " ? 2 : 1;
      out += verbatim ? line : line.replace(/[ \t\r\n]/g, "");
    }
  }
  return out;
}

/** `git patch-id` */
export function run(cli: Cli, args: ByteString[]): number {
  const mode = parseOptions(
    cli,
    args,
    [{ names: ["stable"] }, { names: ["unstable"] }, { names: ["verbatim"] }],
    "git patch-id [options] < PATCH",
  ).lastOf("stable", "unstable", "verbatim") ??
    (cli.config.bool("patchid.verbatim")
      ? "verbatim"
      : cli.config.bool("patchid.stable")
      ? "stable"
      : "unstable");
  const algorithm = cli.findRepository()?.algorithm ?? SHA1;
  const pieces = [
    algorithm.zero,
    ...cli.readArgument("-").split(/^(?:commit |From )?([0-9a-f]{40,64})/m),
  ];
  for (let at = 0; at < pieces.length; at += 2) {
    const files = `\n${pieces[at + 1]}`.split(/(?<=\n)(?=diff )/).slice(1).map((text) =>
      essence(text, mode === "verbatim")
    );
    // A sum does not depend on the order of files.
    const sum = new Uint8Array(algorithm.rawSize);
    for (const text of mode === "unstable" ? [files.join("")] : files) {
      const hasher = algorithm.create();
      hasher.update(fromByteString(text));
      hasher.digest().reduce((carry, byte, i) => (sum[i] = carry + byte + sum[i]!) >> 8, 0);
    }
    if (files.length > 0) cli.out(`${toHex(sum)} ${pieces[at]}\n`);
  }
  return 0;
}
