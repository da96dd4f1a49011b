/**
 * A mail catcher: an SMTP server that keeps all mail, with the HTTP APIs of Mailpit, MailHog,
 * MailDev, MailCatcher, smtp4dev and Inbucket.
 *
 * @module
 */
export type { MailStats } from "./inbox.ts";
export { DEFAULT_MAIL_LIMITS, type MailLimits } from "./limits.ts";
export type { InboxOptions, MailEncryption } from "./options.ts";
export { MailServer, type MailServerOptions } from "./server.ts";

// Types that the signatures above name.
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { TlsCertificate, TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
