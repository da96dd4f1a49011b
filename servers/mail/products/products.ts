/**
 * The table of the ways in which the mail catchers differ. The option `api` selects the row for SMTP
 * and for the routes that two APIs share. Each API always sorts a message's parts by its own row.
 *
 * `../testdata/` has the answers of Mailpit and MailDev. The others are not recorded, and so their rows
 * refuse only what cannot be read.
 */
import type { Part } from "../_mime.ts";
import type { MailLimits } from "../limits.ts";

/** The name of a row. */
type ProductName = "mailpit" | "mailhog" | "maildev" | "mailcatcher" | "smtp4dev" | "inbucket";

/** The behaviour of one mail catcher. */
export interface Product {
  /** The defaults of its image. They are applied only to a container. */
  readonly defaults: {
    readonly smtpPort: number;
    readonly httpPort: number;
    readonly limits?: Partial<MailLimits>;
  };
  /** Matches what may follow `EHLO`. */
  readonly clientName: RegExp;
  /** Whether an address in SMTP must be in angle brackets. */
  readonly needsBrackets: boolean;
  /** Matches the addresses that SMTP takes. */
  readonly address: RegExp;
  /** The reply code for any other address. */
  readonly badAddressCode: number;
  /** Whether a second `MAIL` begins the message again, and is not an error. */
  readonly restartsAtMail: boolean;
  /** Whether `REQUIRETLS` is refused on a plain connection (RFC 8689). */
  readonly honorsRequireTls: boolean;
  /** Whether `EHLO` lists `AUTH` where no login is needed. Nodemailer then fails on an empty login. */
  readonly offersOptionalAuth: boolean;
  /** The optional commands that it answers with 502. */
  readonly missingCommands: readonly string[];
  /** Whether each recipient gets a copy, which is read and deleted separately. */
  readonly hasMailboxes: boolean;
  /** The body of the response to `DELETE /api/v1/messages`. */
  readonly deletionReply: string;
  /** The text that its API puts between the plain parts of a message. */
  readonly textSeparator: string;
  /** Tells whether its API counts a part as an attachment. */
  isAttachment(part: Part): boolean;
}

/** Returns the pattern of words with single dots between them. */
function dotted(character: RegExp): string {
  return `${character.source}+(?:\\.${character.source}+)*`;
}

/** RFC 5322, section 3.2.3, with the characters that RFC 6532 adds. */
const DOT_ATOM = dotted(/[\w!#$%&'*+/=?^`{|}~\x80-\uffff-]/);
const HOST_NAME = dotted(/[a-z\d\x80-\uffff-]/);
const ADDRESS_LITERAL = /\[[\w.:]+\]/.source;

/** Tells whether a part is plain text or HTML. */
export function isText({ type }: Part): boolean {
  return type === "text/plain" || type === "text/html";
}

/** Tells whether its sender has marked a part as an attachment. */
export function isAttached({ disposition }: Part): boolean {
  return disposition.value === "attachment";
}

const USUAL: Omit<Product, "defaults"> = {
  clientName: /^/,
  needsBrackets: false,
  address: /^(?:".*")?[^\s"]*$/,
  badAddressCode: 501,
  restartsAtMail: false,
  honorsRequireTls: false,
  offersOptionalAuth: true,
  missingCommands: [],
  hasMailboxes: false,
  deletionReply: "ok",
  textSeparator: "\n",
  isAttachment: isAttached,
};

/** The mail catchers by name. */
export const PRODUCTS: Readonly<Record<ProductName, Product>> = {
  mailpit: {
    ...USUAL,
    defaults: {
      smtpPort: 1_025,
      httpPort: 8_025,
      limits: { maxMessages: 500, maxRecipients: 100 },
    },
    needsBrackets: true,
    address: new RegExp(`^(?:${DOT_ATOM}|"[^\\s"]+")@(?:${DOT_ATOM}|${ADDRESS_LITERAL})$`),
    badAddressCode: 553,
    restartsAtMail: true,
    missingCommands: ["VRFY", "HELP"],
    textSeparator: "\n--\n",
    isAttachment: (part) =>
      isAttached(part) || part.type === "application/octet-stream" ||
      (part.path === "" && !isText(part)),
  },
  mailhog: { ...USUAL, defaults: { smtpPort: 1_025, httpPort: 8_025 }, deletionReply: "" },
  maildev: {
    ...USUAL,
    defaults: { smtpPort: 1_025, httpPort: 1_080 },
    clientName: /^\S+$/,
    needsBrackets: true,
    address: new RegExp(
      `^postmaster$|^(?:@[^:]+:)?${dotted(/[^\s@.]/)}@(?:${HOST_NAME}|${ADDRESS_LITERAL})$`,
      "i",
    ),
    honorsRequireTls: true,
    textSeparator: "",
    isAttachment: (part) => isAttached(part) || !(isText(part) || part.type === "text/calendar"),
  },
  mailcatcher: {
    ...USUAL,
    defaults: { smtpPort: 1_025, httpPort: 1_080 },
    offersOptionalAuth: false,
  },
  smtp4dev: { ...USUAL, defaults: { smtpPort: 25, httpPort: 80, limits: { maxMessages: 100 } } },
  inbucket: {
    ...USUAL,
    defaults: {
      smtpPort: 2_500,
      httpPort: 9_000,
      limits: { maxRecipients: 200, maxMessageBytes: 10_240_000, maxAgeMs: 72 * 3_600_000 },
    },
    hasMailboxes: true,
  },
};

/** The values of the option `api`. */
export const PRODUCT_NAMES = Object.keys(PRODUCTS) as readonly ProductName[];
