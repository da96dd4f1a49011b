import { setMaxListeners } from "node:events";
import type { Socket } from "node:net";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { createAuthority, issue } from "../common/net/private_authority.ts";
import { BASIC_CHALLENGE, readAuthorization } from "../../_internal/net/secret.ts";
import { checkServerTls } from "../../_internal/net/server_tls.ts";
import { TlsAcceptor } from "../../_internal/net/tls_acceptor.ts";
import { checkLimits, checkOptions } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { Failure } from "../../web/api/internal.ts";
import { App, bodyLimit, type Handler } from "../../web/mod.ts";
import { addInbucketRoutes } from "./_inbucket_api.ts";
import { Logins } from "./_logins.ts";
import { addMailCatcherRoutes } from "./_mailcatcher_api.ts";
import { addMailDevRoutes } from "./_maildev_api.ts";
import { addMailHogRoutes, listForMailHog } from "./_mailhog_api.ts";
import { addMailpitRoutes, listForMailpit } from "./_mailpit_api.ts";
import { addSendRoute } from "./_mailpit_send.ts";
import { PRODUCTS } from "./products/products.ts";
import { addSmtp4devRoutes } from "./_smtp4dev_api.ts";
import { SmtpConnection } from "./_smtp_connection.ts";
import { type SmtpHost, SmtpSession } from "./_smtp_session.ts";
import { MailStore } from "./_store.ts";
import { addWaitingRoutes } from "./_waiting_api.ts";
import { DEFAULT_MAIL_LIMITS } from "./limits.ts";
import { INBOX_GUARDS, INBOX_RULES, type InboxOptions } from "./options.ts";

/** The figures of a mail server. */
export interface MailStats {
  /** The messages that are kept. */
  readonly messages: number;
  /** Their total size. */
  readonly storedBytes: number;
  /** The messages that were accepted since the start. */
  readonly accepted: number;
  /** The messages that were refused since the start, for their size or a failure of the store. */
  readonly refused: number;
  /** The SMTP connections that are open. */
  readonly connections: number;
}

/** The paths of the images' health checks, which need no login. */
export const HEALTH_PATHS: readonly string[] = ["/livez", "/readyz", "/healthz", "/api/healthz"];

const MAX_BODY_BYTES = 2 ** 20;

function tlsOf(owner: string, { tls, encryption }: InboxOptions): SmtpHost["tls"] {
  if (tls === undefined && encryption === undefined) return undefined;

  const hosts = ["localhost", "127.0.0.1", "::1"];
  const certificate = tls === undefined
    ? issue(createAuthority(), { name: "localhost", id: "mail", hosts })
    : checkServerTls(owner, tls);
  return { acceptor: new TlsAcceptor(certificate), mode: encryption ?? "optional" };
}

/** A mail server without its ports: the store, SMTP on a socket, and the APIs as a handler. */
export class Inbox implements AsyncDisposable {
  readonly store: MailStore;
  readonly #host: SmtpHost;
  readonly #options: InboxOptions;
  readonly #sessions = new Map<Socket, Promise<void>>();
  readonly #closing = new AbortController();

  private constructor(host: SmtpHost, options: InboxOptions) {
    this.store = host.store;
    this.#host = host;
    this.#options = options;
    setMaxListeners(0, this.#closing.signal);
  }

  /**
   * Opens the store.
   *
   * @param owner The function that took the options, for errors.
   */
  static async open(owner: string, given: InboxOptions): Promise<Inbox> {
    const options = checkOptions(owner, given, INBOX_RULES, { guards: INBOX_GUARDS });
    refuseLiteralSecrets(owner, {
      password: options.password,
      users: options.users,
      inboxUsers: options.inboxUsers,
    });
    const { dataDir, users, password, hiddenExtensions = [], log, clock = systemClock } = options;
    const limits = checkLimits(`the limits of ${owner}`, DEFAULT_MAIL_LIMITS, options.limits);
    const tls = tlsOf(owner, options);
    const product = PRODUCTS[options.api ?? "mailpit"];

    const logins = new Logins(users, password);
    const counters = { accepted: 0, refused: 0, pendingBytes: 0 };
    // Nobody could send mail if a login were required and not offered.
    const hidden = hiddenExtensions.filter((name) => name !== "AUTH" || !logins.areRequired);
    const store = await MailStore.open(dataDir, { limits, clock, log });
    return new Inbox(
      { store, product, clock, limits, logins, tls, hiddenExtensions: hidden, log, counters },
      options,
    );
  }

  /** Speaks SMTP on a socket, which belongs to it from then on. */
  serveSmtp(socket: Socket): void {
    const { maxConnections, idleTimeoutMs } = this.#host.limits;
    const connection = new SmtpConnection(socket, this.#host.clock, idleTimeoutMs);
    if (this.#closing.signal.aborted) return connection.close();
    if (this.#sessions.size >= maxConnections) {
      return connection.close("421 4.3.2 There are too many connections");
    }

    const session = new SmtpSession(this.#host, connection, socket.remoteAddress ?? "");
    this.#sessions.set(socket, session.run().then(() => void this.#sessions.delete(socket)));
  }

  /**
   * Returns the handler of all HTTP APIs. It checks the login; the caller keeps other sites out.
   *
   * @param pages Answers the requests for all other paths.
   */
  createHandler(pages?: Handler): Handler {
    const { store } = this;
    const { inboxUsers, password, api, log } = this.#options;
    const app = new App(log && { log });
    app.onError((error, c) => {
      if (!(error instanceof Failure)) throw error;
      return c.text(error.message, error.status);
    });

    for (const path of HEALTH_PATHS) {
      app.get(path, (c) => store.database.failure ? c.json(false, 503) : c.json(true));
    }

    const logins = new Logins(inboxUsers, password);
    app.use((c, next) => {
      const { username = "", secret = "" } = readAuthorization(c.req.header("authorization")) ?? {};
      if (logins.accept(username, secret)) return next();
      return c.text("Unauthorized", 401, { "www-authenticate": BASIC_CHALLENGE });
    });

    addSendRoute(app, this.#host);
    app.use(bodyLimit({ maxBytes: MAX_BODY_BYTES }));

    const list = api === "mailhog" ? listForMailHog : listForMailpit;
    app.get("/api/v1/messages", (c) => list(c, store));
    addMailpitRoutes(app, store, this.#host.product);
    addMailHogRoutes(app, store);
    addMailDevRoutes(app, store);
    addMailCatcherRoutes(app, store);
    if (api === "inbucket") addInbucketRoutes(app, store);
    if (api === "smtp4dev") addSmtp4devRoutes(app, store);
    addWaitingRoutes(app, store, this.#closing.signal);
    if (pages !== undefined) app.all("/*", (c) => pages(c.req, c.info));
    return app.fetch;
  }

  stats(): MailStats {
    const { accepted, refused } = this.#host.counters;
    const { count: messages, sizeBytes: storedBytes } = this.store;
    return { messages, storedBytes, accepted, refused, connections: this.#sessions.size };
  }

  /** Ends all SMTP sessions and all waits. The store stays open for the requests that run. */
  async disconnect(): Promise<void> {
    this.#closing.abort();
    for (const socket of this.#sessions.keys()) socket.destroy();
    await Promise.all(this.#sessions.values());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.disconnect();
    await this.store.close();
  }
}
