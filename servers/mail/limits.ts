/** Bounds on what a mail server accepts and keeps. */
export interface MailLimits {
  /**
   * The size of a message. SMTP announces it, and refuses a larger one with 552.
   *
   * @default {52428800}
   */
  maxMessageBytes: number;
  /** The recipients of a message. Further ones get 452. @default {1000} */
  maxRecipients: number;
  /** The messages that are kept. Beyond it the oldest are deleted. @default {10000} */
  maxMessages: number;
  /**
   * The total size of the messages that are kept. Beyond it the oldest are deleted.
   *
   * @default {536870912}
   */
  maxStoredBytes: number;
  /** How long a message is kept. @default {Infinity} */
  maxAgeMs: number;
  /**
   * The total size of the messages that are being received. One that does not fit gets 452.
   *
   * @default {268435456}
   */
  maxPendingBytes: number;
  /** The SMTP connections that are open at once. Further ones get 421. @default {1024} */
  maxConnections: number;
  /** How long an SMTP client may be silent, or leave a reply unread. @default {300000} */
  idleTimeoutMs: number;
}

/** The default limits. */
export const DEFAULT_MAIL_LIMITS: Readonly<MailLimits> = Object.freeze({
  maxMessageBytes: 50 * 2 ** 20,
  maxRecipients: 1_000,
  maxMessages: 10_000,
  maxStoredBytes: 512 * 2 ** 20,
  maxAgeMs: Infinity,
  maxPendingBytes: 256 * 2 ** 20,
  maxConnections: 1_024,
  idleTimeoutMs: 300_000,
});
