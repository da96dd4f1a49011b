/**
 * `docker build`. The engine is on this machine, so it is told the folder and is sent no archive.
 */
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { decodeText } from "../../_internal/decode_text.ts";
import { readVariables } from "../compose/options.ts";
import { type Command, type Described, recordOf } from "../container/commands/internal.ts";
import type { LocalBuild } from "./_build.ts";

const STDIN = "-";
const VALUE = { hasValue: true };

export const BUILD_COMMAND: Command = {
  summary: "Add the variables, files and command of a Dockerfile to a known image.",
  usage: "FOLDER",
  examples: ["-t shop-db db"],
  flags: {
    tag: { short: "t", hasValue: true },
    file: { short: "f", hasValue: true },
    "build-arg": VALUE,
    target: VALUE,
    label: VALUE,
    iidfile: VALUE,
    quiet: { short: "q" },
    // The others are about caches, downloads and output, and change nothing here.
    "no-cache": {},
    pull: {},
    load: {},
    rm: {},
    "force-rm": {},
    "cache-from": VALUE,
    network: VALUE,
    platform: VALUE,
    progress: VALUE,
  },
  async run(client, flags) {
    const folder = flags.expect(1)[0]!;
    if (!statSync(folder, { throwIfNoEntry: false })?.isDirectory()) {
      throw new Error(`Cannot build ${folder}: the context must be a folder`);
    }

    const name = flags.text("file") ?? join(folder, "Dockerfile");
    const json: LocalBuild = {
      name,
      dockerfile: decodeText(
        readFileSync(name === STDIN ? 0 : name),
        name === STDIN ? "stdin" : name,
      ),
      context: resolve(folder),
      tags: flags.list("tag"),
      args: readVariables(flags.list("build-arg")),
      labels: recordOf(flags.list("label")),
      target: flags.text("target"),
    };
    const { Id } = await client.call<Described>("POST", "/build/local", { json });

    const idFile = flags.text("iidfile");
    if (idFile !== undefined) writeFileSync(idFile, Id);
    if (flags.has("quiet")) console.log(Id);
    else console.error(`Built ${json.tags.join(", ") || Id}`);
  },
};
