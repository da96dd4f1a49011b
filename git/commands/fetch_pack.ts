/**
 * `git fetch-pack`: fetches objects without updating refs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { findAbbreviated } from "../refs/refspec.ts";
import { FetchSession } from "../transport/fetch_pack.ts";
import { connect, protocolVersion, remoteMessages } from "../verbs/connect.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["stdin"] },
  { names: ["q", "quiet"] },
  { names: ["k", "keep"], kind: "count" },
  { names: ["thin"], unread: "harmless" },
  { names: ["include-tag"] },
  { names: ["upload-pack"], kind: "value" },
  { names: ["exec"], kind: "value" },
  { names: ["depth"], kind: "value" },
  { names: ["shallow-since"], kind: "value", unread: "refused" },
  { names: ["shallow-exclude"], kind: "list", unread: "refused" },
  { names: ["deepen-relative"] },
  { names: ["progress"] },
  { names: ["v", "verbose"], unread: "harmless" },
  { names: ["check-self-contained-and-connected"], unread: "refused" },
  { names: ["cloning"] },
  { names: ["update-shallow"] },
  { names: ["filter"], kind: "value" },
  { names: ["stateless-rpc"], unread: "refused" },
  { names: ["refetch"] },
  { names: ["lock-pack"], unread: "refused" },
  { names: ["from-promisor"], unread: "refused" },
];

/** `git fetch-pack` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git fetch-pack [options] REPOSITORY [REF...]";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  const [url, ...names] = o.rest;
  if (url === undefined) throw usageError("", usage);
  if (o.flag("stdin")) {
    for (const line of cli.stdinLines()) if (line !== "") names.push(line);
  }
  const { repo } = cli;
  const transport = connect(cli, url, { program: o.text("upload-pack") ?? o.text("exec") });
  const messages = remoteMessages(cli);
  try {
    const session = await FetchSession.open(transport, { version: protocolVersion(cli) });
    const refs = (await session.listRefs()).filter((ref) => ref.id !== undefined);
    let code = 0;
    const wanted = o.flag("all")
      ? refs.filter((ref) => !o.given("depth") || !ref.name.startsWith("refs/tags/"))
      : [...new Set(names)].flatMap((name) => {
        const found = refs.find((ref) => ref.name === name) ?? findAbbreviated(refs, name) ??
          (/^[0-9a-f]{40}([0-9a-f]{24})?$/.test(name) ? { name, id: name } : undefined);
        if (found === undefined) {
          cli.err(`error: The remote has no ref named ${name}\n`);
          code = 1;
          return [];
        }
        return [found];
      });
    if (wanted.length === 0) {
      await session.close();
      if (names.length === 0) die("There is nothing to fetch: no ref was named or found");
      return 1;
    }
    const result = await session.fetch(repo, {
      wants: wanted.map((ref) => ref.id!),
      remoteRefs: refs,
      depth: o.text("depth") === undefined ? undefined : Number(o.text("depth")),
      relative: o.flag("deepen-relative"),
      filter: o.text("filter"),
      includeTags: o.flag("include-tag"),
      cloning: o.flag("cloning"),
      noNegotiation: o.flag("refetch"),
      updateShallow: o.flag("update-shallow"),
      unpackLimit: o.count("keep") > 0
        ? 0
        : cli.config.int("fetch.unpacklimit") ?? cli.config.int("transfer.unpacklimit") ?? 100,
      quiet: o.flag("quiet") || o.negated("progress"),
      remoteMessage: messages.write,
    });
    messages.end();
    await session.close();
    if (o.count("keep") > 0 && result.pack?.name !== undefined) {
      cli.out(`pack\t${result.pack.name}\n`);
    }
    for (const ref of wanted) cli.out(`${ref.id} ${ref.name}\n`);
    return code;
  } catch (error) {
    messages.end();
    await transport.close();
    throw error;
  }
}
