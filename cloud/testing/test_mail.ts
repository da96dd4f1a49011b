/** The inbox of a mail catcher for tests. Every test run loads this, also in Jest's sandbox. */
import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { checkOptions, integer } from "../../_internal/options.ts";
import { stoppedError } from "../drivers/control.ts";
import type { TestService } from "./test_service.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

/** A mailbox of a header field. */
export interface MailAddress {
  /** The display name; empty if there is none. */
  readonly name: string;
  /** The address, such as `ada@example.com`. */
  readonly address: string;
}

/** An attachment or an inline image. */
export interface MailAttachment {
  /** Its file name; empty if it has none. */
  readonly filename: string;
  /** Its media type, such as `application/pdf`. */
  readonly type: string;
  /** Whether it is shown within the message. */
  readonly isInline: boolean;
  /** Its decoded bytes. */
  readonly content: Uint8Array;
}

/** A message that has arrived, decoded. */
export interface MailMessage {
  /** Its ID in the HTTP APIs. */
  readonly id: string;
  /** The time of its arrival on the server's clock, in milliseconds since the epoch. */
  readonly receivedMs: number;
  /** The sender and the recipients that SMTP named, those of blind copies included. */
  readonly envelope: { readonly from: string; readonly to: readonly string[] };
  /** Its `From`. */
  readonly from: MailAddress | undefined;
  /** Its `To`. */
  readonly to: readonly MailAddress[];
  /** Its `Cc`. */
  readonly cc: readonly MailAddress[];
  /** Its `Subject`. */
  readonly subject: string;
  /** Its plain text, or else the text of its HTML. Lines end in `\n`. */
  readonly text: string;
  /** Its HTML; empty if it has none. */
  readonly html: string;
  /** The targets of the links in its HTML, and then the URLs in its text, each once. */
  readonly links: readonly string[];
  /** The first value of each header field, by its name in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Its attachments and inline images. */
  readonly attachments: readonly MailAttachment[];
}

/** The conditions that a message must all meet. */
export interface MailFilter {
  /** The whole address of one of its recipients, in upper or lower case. */
  to?: string;
  /** The whole address in its `From`, likewise. */
  from?: string;
  /** A part of its subject. */
  subject?: string;
  /** A part of its text. */
  text?: string;
}

/** Options of {@linkcode TestMail.waitForMessage}. */
export interface WaitForMessageOptions extends MailFilter {
  /**
   * The longest wait, in real time. The default is below the time that runners give a test.
   *
   * @default {4000}
   */
  timeoutMs?: number;
}

/** A mail catcher for tests. Its faults concern SMTP; the inbox always answers. */
export interface TestMail extends TestService {
  /** The URL of the inbox and of the HTTP APIs. */
  readonly inboxUrl: string;
  /** Starts an independent server with a copy of the messages and the time, on other ports. */
  fork(): Promise<TestMail>;
  /** Returns the messages that match, the oldest first. */
  messages(filter?: MailFilter): Promise<MailMessage[]>;
  /**
   * Returns the oldest unread message that matches, as soon as there is one, and marks it as read.
   *
   * @throws {TestServiceError} With code `timeout` if none comes. It names those that came instead.
   */
  waitForMessage(options?: WaitForMessageOptions): Promise<MailMessage>;
}

/** A message as the server sends it. */
type Sent = Omit<MailMessage, "attachments"> & {
  attachments: (Omit<MailAttachment, "content"> & { content: string })[];
};

/** The outcome of a wait: a message, or else the latest ones. */
interface Outcome {
  message?: Sent;
  latest?: { subject: string; to: string[]; isRead: boolean }[];
}

const DEFAULT_TIMEOUT_MS = 4_000;
const FILTER_RULES = { to: "string", from: "string", subject: "string", text: "string" } as const;
/** A condition that is `undefined` by accident would match another test's message. */
const POLICY = { guards: Object.keys(FILTER_RULES) };

/** Not `fetch()`, which tests often replace. With HTTP/1.0 the body simply ends with the connection. */
async function call<Body>(inboxUrl: string, route: string, query: object): Promise<Body> {
  const { hostname, port, username, password } = new URL(inboxUrl);
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64");
  const request = `${route}?${new URLSearchParams({ ...query })} HTTP/1.0\r\n` +
    `Host: ${hostname}\r\nAuthorization: Basic ${login}\r\nContent-Length: 0\r\n\r\n`;

  const response = await new Promise<string>((resolve, reject) => {
    let text = "";
    connect(Number(port), hostname)
      .setEncoding("utf8")
      .on("data", (chunk) => text += chunk)
      .on("error", (error) => reject(stoppedError(error)))
      .on("close", () => text === "" ? reject(stoppedError()) : resolve(text))
      .write(request);
  });

  const body = response.slice(response.indexOf("\r\n\r\n") + 4);
  if (/^\S+ 200 /.test(response)) return JSON.parse(body);
  throw new TestServiceError("failed", `Cannot read the inbox: ${body}`);
}

function decode(sent: Sent): MailMessage {
  const attachments = sent.attachments.map((file) => ({
    ...file,
    content: new Uint8Array(Buffer.from(file.content, "base64")),
  }));
  return { ...sent, from: sent.from, attachments };
}

async function waitForMessage(
  inboxUrl: string,
  given: WaitForMessageOptions,
): Promise<MailMessage> {
  const rules = { ...FILTER_RULES, timeoutMs: integer(0, 2 ** 31 - 1) };
  const { timeoutMs = DEFAULT_TIMEOUT_MS, ...filter } = checkOptions(
    "waitForMessage()",
    given,
    rules,
    POLICY,
  );

  const query = { ...filter, timeoutMs };
  const { message, latest = [] } = await call<Outcome>(inboxUrl, "POST /inbox/v1/next", query);
  if (message !== undefined) return decode(message);

  const others = latest.map(({ subject, to, isRead }) =>
    `${JSON.stringify(subject)} to ${to.join(", ")}${isRead ? " (read)" : ""}`
  );
  throw new TestServiceError(
    "timeout",
    `No unread message matched ${JSON.stringify(filter)} within ${timeoutMs} ms. ` +
      (others.length > 0 ? `The latest are ${others.join("; ")}.` : "The inbox is empty."),
  );
}

/** Adds the members of a mail catcher to its handle. */
export function withInbox(service: TestService): TestMail {
  const inboxUrl = service.env["MAILPIT_URL"];
  if (inboxUrl === undefined) throw new TypeError(`${service.url} is not a mail catcher`);
  const fork = service.fork.bind(service);

  return Object.assign(service, {
    inboxUrl,
    fork: async (...extra: []) => withInbox(await fork(...extra)),
    waitForMessage: (options: WaitForMessageOptions = {}) => waitForMessage(inboxUrl, options),
    async messages(given: MailFilter = {}) {
      const filter = checkOptions("messages()", given, FILTER_RULES, POLICY);
      return (await call<Sent[]>(inboxUrl, "GET /inbox/v1/messages", filter)).map(decode);
    },
  });
}
