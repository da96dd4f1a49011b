import type { Log } from "../../_internal/log.ts";
import type { TlsCertificate, TlsFiles } from "../../_internal/net/server_tls.ts";
import { type CustomRule, oneOf, type OptionRules } from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";
import { PRODUCT_NAMES } from "./products/products.ts";
import type { MailLimits } from "./limits.ts";

/**
 * How SMTP is encrypted: `optional` offers STARTTLS, `required` takes no mail before it, and with
 * `implicit` a connection begins with the handshake.
 */
export type MailEncryption = "optional" | "required" | "implicit";

/** The options of a mail server, apart from its ports. */
export interface InboxOptions {
  /** The data folder, which is created if it is missing. Default: in memory. */
  dataDir?: string | undefined;
  /** A password that both SMTP and HTTP require, with any user name. */
  password?: string;
  /** Passwords by user name, one of which SMTP requires. By default it takes any login, or none. */
  users?: Readonly<Record<string, string>>;
  /** Passwords by user name, one of which HTTP requires. */
  inboxUsers?: Readonly<Record<string, string>>;
  /** The certificate for SMTP, as PEM text or as files. HTTP is not encrypted. */
  tls?: TlsCertificate | TlsFiles | undefined;
  /** Default: `optional` with `tls`, and none without. Without `tls` it makes a certificate. */
  encryption?: MailEncryption | undefined;
  /** The extensions that SMTP does not announce, such as `SMTPUTF8`. `AUTH` is then also refused. */
  hiddenExtensions?: readonly string[] | undefined;
  /**
   * The mail catcher to follow where they differ: in the addresses that SMTP takes, and in the
   * routes that two APIs share. `smtp4dev` and `inbucket` also add their APIs. Default: `mailpit`.
   */
  api?: "mailpit" | "mailhog" | "maildev" | "mailcatcher" | "smtp4dev" | "inbucket" | undefined;
  /** Bounds in place of the defaults. */
  limits?: Partial<MailLimits> | undefined;
  /** Receives log entries. */
  log?: Log | undefined;
  /** A clock in place of the real one. */
  clock?: Clock | undefined;
}

const EXTENSIONS = ["PIPELINING", "8BITMIME", "SMTPUTF8", "ENHANCEDSTATUSCODES", "SIZE", "AUTH"];

const USERS: CustomRule = {
  expected: "an object of at least one name, with passwords that are not empty",
  test(users) {
    const passwords = typeof users === "object" ? Object.values(users ?? {}) : [];
    return !Array.isArray(users) && passwords.length > 0 &&
      passwords.every((password) => typeof password === "string" && password !== "");
  },
};

/** The rules of {@linkcode InboxOptions}. */
export const INBOX_RULES: OptionRules<InboxOptions> = {
  dataDir: "string",
  password: "secret",
  users: USERS,
  inboxUsers: USERS,
  tls: "object",
  encryption: oneOf("optional", "required", "implicit"),
  hiddenExtensions: {
    expected: `a list of some of ${EXTENSIONS.join(", ")}`,
    test: (names) => Array.isArray(names) && names.every((name) => EXTENSIONS.includes(name)),
  },
  api: oneOf(...PRODUCT_NAMES),
  limits: "object",
  log: "log",
  clock: "clock",
};

/** The options for which `undefined` is an error, since it would open the server. */
export const INBOX_GUARDS: readonly string[] = ["password", "users", "inboxUsers"];
