/** The command line of the mail catcher. It is here since its inbox is a page of the console. */
import { printable, readChoice, readPort } from "../../../_internal/cli/command_line.ts";
import { command, type Group } from "../../../_internal/cli/commands.ts";
import { runCommands } from "../../../_internal/cli/run_commands.ts";
import {
  limitFlags,
  readLimitFlags,
  readServerFlags,
  serverFlags,
} from "../../../_internal/cli/server_options.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { listenForMail } from "../../../servers/mail/internal.ts";
import { DEFAULT_MAIL_LIMITS } from "../../../servers/mail/mod.ts";
import { PRODUCT_NAMES } from "../../../servers/mail/products/internal.ts";
import { inboxSite } from "./_inbox_site.ts";

const LIMITS = Object.keys(DEFAULT_MAIL_LIMITS);

const SERVE = command({
  summary: "Take mail by SMTP, and serve the inbox and its HTTP APIs.",
  options: {
    ...serverFlags(1_025),
    "--inbox-port <number>": "The port of the inbox and its APIs. [default: 8025]",
    "--tls-cert <file>": "Offer STARTTLS with this certificate.",
    "--encryption <mode>": "TLS for SMTP: optional or required STARTTLS, or implicit.",
    "--inbox-api <name>": "The catcher to follow, such as mailhog. [default: mailpit]",
    ...limitFlags(LIMITS),
  },
  examples: ["--data mail", "--port 2525 --encryption required"],
  async run({ text }) {
    const stopping = new AbortController();
    using _listeners = onStopSignal(() => stopping.abort(), { stopNow: () => Deno.exit(130) });
    const encryption = readChoice("encryption", text.encryption, [
      "optional",
      "required",
      "implicit",
    ]);

    const { lifetime, port } = await listenForMail({
      ...readServerFlags(text, (line) => console.error(printable(line))),
      inboxPort: readPort("inbox-port", text["inbox-port"]),
      encryption,
      api: readChoice("inbox-api", text["inbox-api"], PRODUCT_NAMES),
      limits: readLimitFlags(LIMITS, text),
      signal: stopping.signal,
    }, (inbox) => inboxSite(inbox.store));

    const scheme = encryption === "implicit" ? "smtps" : "smtp";
    const place = text.data ?? "memory; give --data to keep it";
    console.log(
      `Listening on ${scheme}://${
        authorityOf(lifetime.http.hostname, port)
      }, with the data in ${place}`,
    );
    console.log(`The inbox is at ${lifetime.http.url}`);
    await lifetime.finished;
  },
});

/** @ignore */
export const COMMANDS: Group<unknown> = {
  name: "mail",
  summary: "Catch mail: an SMTP server with an inbox, which never sends mail on.",
  commands: { serve: SERVE },
};

/** Runs the command line, and returns its exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}
