/**
 * `git receive-pack`: serves a push on the standard streams.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { receivePack } from "../transport/receive_pack.ts";
import { pushOffers } from "../transport/service_settings.ts";
import { advertise } from "../transport/upload_pack.ts";
import { openServed, receiveOptions } from "../verbs/connect.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";
import { askedVersion, served } from "./_serve_pack.ts";

async function* stdinChunks(): AsyncGenerator<Uint8Array> {
  for (;;) {
    const chunk = new Uint8Array(65536);
    const n = await Deno.stdin.read(chunk);
    if (n === null) return;
    yield chunk.subarray(0, n);
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"], unread: "harmless" },
  { names: ["stateless-rpc"] },
  { names: ["http-backend-info-refs", "advertise-refs"] },
  { names: ["skip-connectivity-check"], unread: "harmless" },
];

/** `git receive-pack` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git receive-pack [options] REPOSITORY";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  if (o.rest.length !== 1) throw usageError("fatal: Name exactly one repository", usage);
  using repository = openServed(cli, served(cli.fileArgument(o.rest[0]!), false));
  const options = receiveOptions(repository);
  if (o.flag("advertise-refs") || !o.flag("stateless-rpc")) {
    cli.out(
      advertise(
        repository,
        "git-receive-pack",
        askedVersion(cli) === 1 ? 1 : 0,
        { ...options, push: pushOffers(repository.config) },
      ),
    );
    cli.flush();
    if (o.flag("advertise-refs")) return 0;
  }
  for await (const part of receivePack(repository, stdinChunks(), options)) {
    cli.out(part);
    cli.flush();
  }
  return 0;
}
