/**
 * `git upload-pack`: serves a fetch on the standard streams.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { PacketSource } from "../transport/pkt_line.ts";
import { uploadSettings } from "../transport/service_settings.ts";
import { advertise, errorPacket, serveV0, serveV2 } from "../transport/upload_pack.ts";
import { openServed } from "../verbs/connect.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "../verbs/option_parser.ts";
import { askedVersion, served, StdinPackets } from "./_serve_pack.ts";

const OPTIONS: OptionSpecs = [
  { names: ["stateless-rpc"] },
  { names: ["http-backend-info-refs", "advertise-refs"] },
  { names: ["strict"] },
  { names: ["timeout"], kind: "value", unread: "harmless" },
];

/** `git upload-pack` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git upload-pack [options] REPOSITORY";
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    usage,
  );
  if (o.rest.length !== 1) throw usageError("", usage);
  const gitDir = served(cli.fileArgument(o.rest[0]!), o.flag("strict"));
  const repository = openServed(cli, gitDir);
  const stateless = o.flag("stateless-rpc");
  const options = { ...uploadSettings(repository.config, cli.env.get("GIT_NAMESPACE")), stateless };
  const version = askedVersion(cli);
  const put = (data: Uint8Array): void => {
    cli.out(data);
  };
  try {
    const advertiseOnly = o.flag("advertise-refs");
    if (advertiseOnly || !stateless) {
      put(advertise(repository, "git-upload-pack", version, options));
      cli.flush();
      if (advertiseOnly) return 0;
    }
    const source = new StdinPackets();
    // Answers are written before more is read, or both sides would wait.
    const input: PacketSource = {
      line: () => {
        cli.flush();
        return source.line();
      },
    };
    if (version === 2) {
      do {
        let answered = false;
        for (const part of serveV2(repository, input, options)) {
          answered = true;
          put(part);
        }
        cli.flush();
        if (!answered) break;
      } while (!stateless);
    } else for (const part of serveV0(repository, input, options)) put(part);
    cli.flush();
    return 0;
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    put(errorPacket(error.message));
    cli.flush();
    throw error;
  } finally {
    repository.close();
  }
}
