import { authorityOf } from "../../_internal/net/address.ts";
import { listenSockets } from "../../_internal/net/listen.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { ApiServer, LISTEN_RULES } from "../../web/api/internal.ts";
import type { Handler } from "../../web/mod.ts";
import { Inbox, type MailStats } from "./inbox.ts";
import { INBOX_GUARDS, INBOX_RULES, type InboxOptions } from "./options.ts";

/** Options of {@linkcode MailServer.start}. */
export interface MailServerOptions extends InboxOptions {
  /** The port of SMTP. Default: 1025. 0 picks a free port. */
  port?: number | undefined;
  /** The port of HTTP. Default: 8025, or a free one if `port` is 0. */
  inboxPort?: number | undefined;
  /** Default: 127.0.0.1. */
  hostname?: string | undefined;
  /** Closes the server when it aborts. */
  signal?: AbortSignal | undefined;
}

/** A server's inbox and its ports. */
export interface Listening {
  readonly inbox: Inbox;
  readonly lifetime: ApiServer;
  readonly port: number;
}

const OWNER = "MailServer.start()";
const SMTP_PORT = 1_025;
const INBOX_PORT = 8_025;
const RULES: OptionRules<MailServerOptions> = {
  ...INBOX_RULES,
  ...LISTEN_RULES,
  inboxPort: "port",
};

/**
 * Opens an inbox, and listens on both ports.
 *
 * @param pagesOf Returns the handler of the paths that no API has.
 */
export async function listenForMail(
  given: MailServerOptions,
  pagesOf?: (inbox: Inbox) => Handler,
): Promise<Listening> {
  const checked = checkOptions(OWNER, given, RULES, { guards: INBOX_GUARDS });
  const { port = SMTP_PORT, inboxPort, hostname = "127.0.0.1", signal, ...options } = checked;

  return await ApiServer.start({ port: inboxPort, hostname, signal }, async (lifetime) => {
    const inbox = await Inbox.open(OWNER, options);
    lifetime.closeFirst(() => inbox.disconnect());
    lifetime.closeLast(() => inbox[Symbol.asyncDispose]());

    const smtp = await listenSockets({ hostname, port }, (socket) => inbox.serveSmtp(socket));
    lifetime.closeFirst(() => smtp.close());

    const hasSecret = "password" in options || "inboxUsers" in options;
    const guard = new SiteGuard({ hostname, hasSecret });
    const handler = inbox.createHandler(pagesOf?.(inbox));
    await lifetime.listen(
      { defaultPort: port === 0 ? 0 : INBOX_PORT, log: options.log },
      (request, info) => guard.refuse(request, info) ?? handler(request, info),
    );
    return { inbox, lifetime, port: smtp.port };
  });
}

/**
 * Takes mail by SMTP and keeps it, for the clients of Mailpit, MailHog, MailDev and MailCatcher to
 * read. It never sends mail on.
 *
 * @example
 * ```ts
 * import { MailServer } from "@groundwork/std/servers/mail";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await MailServer.start({ port: 0 });
 * const response = await fetch(`${server.inboxUrl}/api/v1/messages`);
 * assertEquals((await response.json()).messages, []);
 * ```
 */
export class MailServer implements AsyncDisposable {
  /** The URL for mailers: `smtp://127.0.0.1:1025`, or `smtps:` with implicit TLS. */
  readonly url: string;
  /** The URL of the HTTP APIs. */
  readonly inboxUrl: string;
  /** The address that it listens on. */
  readonly hostname: string;
  /** The port of SMTP. */
  readonly port: number;
  /** Resolves once the server has stopped and the folder is closed. */
  readonly finished: Promise<void>;
  readonly #listening: Listening;

  private constructor(listening: object, scheme: string) {
    this.#listening = listening as Listening;
    const { lifetime, port } = this.#listening;
    this.hostname = lifetime.http.hostname;
    this.port = port;
    this.url = `${scheme}://${authorityOf(this.hostname, port)}`;
    this.inboxUrl = new URL(lifetime.http.url).origin;
    this.finished = lifetime.finished;
  }

  /**
   * Opens the folder and starts to listen.
   *
   * @throws {DatabaseLockedError} If the folder is open elsewhere.
   * @throws {ListenError} If a port is taken.
   * @throws {TypeError} For an option that is unknown or of the wrong type.
   */
  static async start(options: MailServerOptions = {}): Promise<MailServer> {
    const listening = await listenForMail(options);
    return new MailServer(listening, options.encryption === "implicit" ? "smtps" : "smtp");
  }

  /** Returns the counts of messages and connections. */
  stats(): MailStats {
    return this.#listening.inbox.stats();
  }

  /** Ends all connections, and closes the folder. */
  close(): Promise<void> {
    return this.#listening.lifetime.close();
  }

  /** Calls {@linkcode MailServer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
