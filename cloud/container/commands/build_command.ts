/** The command that builds an image. */
import { Buffer } from "node:buffer";
import { decodeText } from "../../../_internal/decode_text.ts";
import type { ApiClient } from "../_api_client.ts";
import { allCredentials } from "../_credentials.ts";
import { FlagError, type Flags, REFUSED, SWITCH, VALUE } from "../_flags.ts";
import { readContextFile } from "../images/context_file.ts";
import { type Entry, fileEntry, pack } from "../images/archive.ts";
import { splitPair } from "../images/dockerfile.ts";
import { walk } from "../images/pack.ts";
import { parseIgnore, SENT_DOCKERFILE } from "../images/patterns.ts";
import { RootFolder } from "../linux/root_folder.ts";
import { type Command, printProgress, recordOf } from "./command.ts";

/** Reads `--secret id=NAME[,src=FILE|,env=VARIABLE]`, and returns the name with the value in Base64. */
function secretOf(text: string): [string, string] {
  const { id, type, source, src = source, env, ...others } = recordOf(text.split(","));
  if (!id || Object.keys(others).length > 0) {
    throw new FlagError("--secret needs id=NAME, with src=FILE or env=VARIABLE.");
  }
  const isVariable = env || type === "env" || !src && Deno.env.has(id);
  const value = isVariable ? Deno.env.get(env ?? src ?? id) : Deno.readFileSync(src ?? id);
  if (!value?.length) throw new FlagError(`The secret ${id} is empty or not set.`);
  return [id, Buffer.from(value).toString("base64")];
}

async function build(client: ApiClient, flags: Flags): Promise<void> {
  const [folder] = flags.expect(1), file = flags.text("file") ?? `${folder}/Dockerfile`;
  using context = RootFolder.open(folder!);
  const ignored = readContextFile(context, ".dockerignore") ?? "", isIgnored = parseIgnore(ignored);
  const source = file === "-" ? "/dev/stdin" : file;
  const dockerfile = Buffer.from(decodeText(await Deno.readFile(source), source));
  function* entries(): Generator<Entry> {
    yield* walk(context, ".", "", { skip: isIgnored });
    yield fileEntry(SENT_DOCKERFILE, dockerfile.length, [dockerfile]);
  }
  const args = flags.list("build-arg").map(splitPair).map((
    [name, value],
  ) => [name, value ?? Deno.env.get(name)]);
  const query = {
    t: flags.list("tag"),
    dockerfile: SENT_DOCKERFILE,
    target: flags.text("target"),
    nocache: flags.has("no-cache"),
    pull: flags.has("pull"),
    networkmode: flags.text("network"),
    platform: flags.text("platform"),
    extrahosts: flags.list("add-host"),
    buildargs: JSON.stringify(Object.fromEntries(args)),
    labels: JSON.stringify(recordOf(flags.list("label"))),
  };
  const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const headers = {
    "x-registry-config": encode(await allCredentials(console.error)),
    "x-build-secrets": encode(Object.fromEntries(flags.list("secret").map(secretOf))),
  };
  const messages = client.messages("POST", "/build", {
    query,
    headers,
    body: ReadableStream.from(pack(entries())),
  });
  if (!flags.has("quiet")) return await printProgress(messages);
  for await (const { aux } of messages) if (aux) console.log(aux.ID);
}

export const BUILD_COMMAND: Command = {
  summary: "Build an image from a Dockerfile.",
  usage: "FOLDER",
  examples: ["-t app ."],
  flags: {
    tag: { short: "t", hasValue: true },
    file: { short: "f", hasValue: true },
    "build-arg": VALUE,
    secret: VALUE,
    target: VALUE,
    label: VALUE,
    "no-cache": SWITCH,
    pull: SWITCH,
    network: VALUE,
    platform: VALUE,
    "add-host": VALUE,
    quiet: { short: "q" },
    progress: VALUE,
    load: SWITCH,
    rm: SWITCH,
    "force-rm": SWITCH,
    compress: SWITCH,
    ssh: REFUSED,
    output: REFUSED,
    push: REFUSED,
    "build-context": REFUSED,
    "cache-from": REFUSED,
    "cache-to": REFUSED,
    iidfile: REFUSED,
    squash: REFUSED,
  },
  run: build,
};
