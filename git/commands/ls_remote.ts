/**
 * `git ls-remote`: lists the refs of a remote.
 *
 * @module
 */
import { compareVersions } from "./_ref_format.ts";
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { FetchSession, type RemoteRef } from "../transport/fetch_pack.ts";
import { defaultRemoteName, readRemote, rewriteUrl } from "../transport/remote.ts";
import { connect, protocolVersion } from "../verbs/connect.ts";
import { die, Exit } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["upload-pack"], kind: "value" },
  { names: ["exec"], kind: "value" },
  { names: ["t", "tags"] },
  { names: ["h", "heads"] },
  { names: ["refs"] },
  { names: ["get-url"] },
  { names: ["sort"], kind: "list" },
  { names: ["exit-code"] },
  { names: ["symref"] },
  { names: ["o", "server-option"], kind: "list" },
];

/** `git ls-remote` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git ls-remote [options] [REMOTE [PATTERN...]]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
    { stopAtArgument: true },
  );
  const [given, ...patterns] = o.rest;
  const repository = cli.findRepository();
  let name = given;
  let urls: readonly ByteString[];
  let program: ByteString | undefined;
  if (repository !== undefined) {
    name ??= defaultRemoteName(repository);
    const remote = readRemote(repository, name);
    if (given === undefined && !remote.configured) {
      die("There is no default remote; name one, or give a URL");
    }
    urls = remote.urls;
    program = remote.uploadPack;
  } else {
    if (name === undefined) die("There is no default remote; name one, or give a URL");
    urls = [rewriteUrl(cli.config, name) ?? name];
  }
  const url = urls[0]!;
  if (o.flag("get-url")) {
    cli.out(`${url}\n`);
    return 0;
  }
  const transport = connect(cli, url, {
    program: o.text("upload-pack") ?? o.text("exec") ?? program,
  });
  let refs: RemoteRef[];
  try {
    const session = await FetchSession.open(transport, {
      version: protocolVersion(cli),
      serverOptions: o.list("server-option"),
    });
    const prefixes: ByteString[] = [];
    if (patterns.length === 0) {
      if (o.flag("heads")) prefixes.push("refs/heads/");
      if (o.flag("tags")) prefixes.push("refs/tags/");
    }
    refs = await session.listRefs(prefixes);
    await session.close();
  } catch (error) {
    await transport.close();
    throw error;
  }
  if (given === undefined && !o.flag("quiet")) cli.err(`From ${url}\n`);
  const rows: { id: ObjectId; name: ByteString; symbolic: ByteString | undefined }[] = [];
  for (const ref of refs) {
    if (ref.id === undefined) continue;
    if ((o.flag("heads") || o.flag("tags"))) {
      const fits = (o.flag("heads") && ref.name.startsWith("refs/heads/")) ||
        (o.flag("tags") && ref.name.startsWith("refs/tags/"));
      if (!fits) continue;
    }
    if (o.flag("refs") && !ref.name.startsWith("refs/")) continue;
    const fits = (name: ByteString): boolean =>
      patterns.length === 0 ||
      patterns.some((pattern) => wildmatch(`*/${pattern}`, `/${name}`, { pathname: false }));
    if (fits(ref.name)) rows.push({ id: ref.id, name: ref.name, symbolic: ref.symbolic });
    if (ref.peeled !== undefined && !o.flag("refs") && fits(`${ref.name}^{}`)) {
      rows.push({ id: ref.peeled, name: `${ref.name}^{}`, symbolic: undefined });
    }
  }
  for (const key of [...o.list("sort")].reverse()) sortRefs(rows, key);
  for (const row of rows) {
    if (o.flag("symref") && row.symbolic !== undefined) {
      cli.out(`ref: ${row.symbolic}\t${row.name}\n`);
    }
    cli.out(`${row.id}\t${row.name}\n`);
  }
  return o.flag("exit-code") && rows.length === 0 ? 2 : 0;
}

function sortRefs(
  rows: { id: ObjectId; name: ByteString }[],
  keyText: ByteString,
): void {
  const down = keyText.startsWith("-");
  const key = keyText.replace(/^-/, "");
  const version = /^(?:version|v):refname$/.exec(key) !== null;
  if (!version && key !== "refname" && key !== "objectname") {
    throw new Exit(128, `fatal: Cannot sort by '${key}': it needs objects that were not fetched\n`);
  }
  const compare = (
    a: { id: ObjectId; name: ByteString },
    b: { id: ObjectId; name: ByteString },
  ) => {
    if (key === "objectname") return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
    return version
      ? compareVersions(a.name, b.name, [])
      : a.name < b.name
      ? -1
      : a.name > b.name
      ? 1
      : 0;
  };
  rows.sort((a, b) => down ? -compare(a, b) : compare(a, b));
}
