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
import { die } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["exec"], kind: "value" },
  { names: ["exit-code"] },
  { names: ["get-url"] },
  { names: ["h", "heads"] },
  { names: ["q", "quiet"] },
  { names: ["refs"] },
  { names: ["o", "server-option"], kind: "list" },
  { names: ["sort"], kind: "list" },
  { names: ["symref"] },
  { names: ["t", "tags"] },
  { names: ["upload-pack"], kind: "value" },
];

/** A ref, or the peeled value of a tag. */
interface Row {
  id: ObjectId;
  name: ByteString;
  symbolic?: ByteString | undefined;
}

type Order = (a: Row, b: Row) => number;

const byText = (field: "id" | "name"): Order => (a, b) =>
  Number(a[field] > b[field]) - Number(a[field] < b[field]);
const byVersion: Order = (a, b) => compareVersions(a.name, b.name, []);
const ORDERS = new Map([["objectname", byText("id")], ["refname", byText("name")], [
  "v:refname",
  byVersion,
], ["version:refname", byVersion]]);

function orderBy(key: ByteString): Order {
  const order = ORDERS.get(key.replace(/^-/, "")) ??
    die(`Cannot sort remote refs by '${key}'; use one of ${[...ORDERS.keys()].join(", ")}`);
  return key.startsWith("-") ? (a, b) => order(b, a) : order;
}

/** Compiles the command line into the prefixes to ask for, and a view of the answer. */
function compileQuery(o: Options): { prefixes: ByteString[]; view(refs: RemoteRef[]): Row[] } {
  const prefixes = [
    ...o.flag("heads") ? ["refs/heads/"] : [],
    ...o.flag("tags") ? ["refs/tags/"] : [],
  ];
  const orders = o.list("sort").map(orderBy);

  // A name must match one glob of each group.
  const groups = [
    o.rest.slice(1).map((tail) => `*/${tail}`),
    prefixes.map((prefix) => `/${prefix}*`),
    o.flag("refs") ? ["/refs/*"] : [],
  ].filter((globs) => globs.length > 0);
  const isListed = (row: RemoteRef): row is Row =>
    row.id !== undefined &&
    groups.every((globs) =>
      globs.some((glob) => matchesGlob(glob, `/${row.name}`, { pathname: false }))
    );
  const rowsOf = (ref: RemoteRef): RemoteRef[] =>
    o.flag("refs") ? [ref] : [ref, { name: `${ref.name}^{}`, id: ref.peeled }];

  return {
    prefixes,
    view: (refs) =>
      orders.reduce((rows, order) => rows.sort(order), refs.flatMap(rowsOf).filter(isListed)),
  };
}

interface Peer {
  url: ByteString;
  program?: ByteString | undefined;
}

function findPeer(cli: Cli, name: ByteString | undefined): Peer {
  const repo = cli.findRepository();
  const remote = repo && readRemote(repo, name ?? defaultRemoteName(repo));
  if (remote && (name || remote.configured)) {
    return { url: remote.urls[0]!, program: remote.uploadPack };
  }
  return name
    ? { url: rewriteUrl(cli.config, name) ?? name }
    : die("There is no default remote; name one, or give a URL");
}

async function ask(
  cli: Cli,
  o: Options,
  { url, program }: Peer,
  prefixes: ByteString[],
): Promise<RemoteRef[]> {
  const transport = connect(cli, url, {
    program: o.text("upload-pack") ?? o.text("exec") ?? program,
  });
  let session: FetchSession | undefined;
  try {
    session = await FetchSession.open(transport, {
      version: protocolVersion(cli),
      serverOptions: o.list("server-option"),
    });
    return await session.listRefs(prefixes);
  } finally {
    await (session ?? transport).close();
  }
}

/** `git ls-remote` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git ls-remote [options] [REMOTE [PATTERN...]]";
  const o = parseOptions(cli, args, OPTIONS, usage, { stopAtArgument: true });
  const peer = findPeer(cli, o.rest[0]);
  if (o.flag("get-url")) {
    cli.out(`${peer.url}\n`);
    return 0;
  }

  const { prefixes, view } = compileQuery(o);
  const lines = view(await ask(cli, o, peer, prefixes)).flatMap(({ id, name, symbolic }) =>
    (symbolic && o.flag("symref") ? [`ref: ${symbolic}`, id] : [id]).map((value) =>
      `${value}\t${name}\n`
    )
  );

  if (o.rest.length === 0 && !o.flag("quiet")) cli.err(`From ${peer.url}\n`);
  cli.out(lines.join(""));
  return lines.length === 0 && o.flag("exit-code") ? 2 : 0;
}
