import type { ServiceDefinition, Settings } from "../../stack/definition.ts";

/** The settings of the mail catcher, in a stack and in tests. */
export interface MailSettings {
  /** The port of the inbox and the HTTP APIs, which must be free. */
  inboxPort?: number;
  /** Passwords by user name, one of which SMTP requires. By default it takes any login, or none. */
  users?: Readonly<Record<string, string>>;
  /** Passwords by user name, one of which the inbox and the HTTP APIs require. */
  inboxUsers?: Readonly<Record<string, string>>;
  /**
   * `optional` offers STARTTLS, `required` takes no mail before it, and with `implicit` a connection
   * begins with the handshake. By default there is no TLS, or `optional` with `certFile`.
   */
  encryption?: "optional" | "required" | "implicit";
  /** The certificate for SMTP. Without it, the server makes one that no client trusts. */
  certFile?: string | URL;
  /** The certificate's private key. */
  keyFile?: string | URL;
  /** The extensions that SMTP does not announce, such as `AUTH` or `SMTPUTF8`. */
  hiddenExtensions?: readonly string[];
  /**
   * The mail catcher to follow where they differ: in the addresses that SMTP takes, and in the
   * routes that two APIs share. `smtp4dev` and `inbucket` also add their APIs.
   *
   * @default {"mailpit"}
   */
  api?: "mailpit" | "mailhog" | "maildev" | "mailcatcher" | "smtp4dev" | "inbucket";
  /** The server's limits by name, such as `maxMessageBytes`. */
  limits?: Readonly<Record<string, number>>;
}

function choice(...words: string[]) {
  const test = (value: unknown) => words.includes(value as string);
  return { expected: `one of ${words.join(", ")}`, test };
}

/** Returns a URL with the first of some users. */
function urlOf(scheme: string, address: string, users: MailSettings["users"] = {}): string {
  const [user] = Object.entries(users);
  return `${scheme}://${user ? `${user.map(encodeURIComponent).join(":")}@` : ""}${address}`;
}

function schemeOf(settings: Settings): string {
  return settings["encryption"] === "implicit" ? "smtps" : "smtp";
}

export const MAIL = {
  name: "mail",
  aliases: ["smtp", "mailpit"],
  title: "Mail",
  description: "An SMTP server that keeps all mail, with an inbox for people and tests.",
  page: {
    path: "/mail",
    group: "Messages",
    title: "Mail",
    icon: "M3 6h18v12H3zM3 7l9 6 9-6",
  },
  ports: [{ default: 1_025, yields: true }, { default: 8_025, name: "inbox", yields: true }],
  settings: {
    inboxPort: {
      rule: "port",
      // A stack has it among its ports.
      isOnlyForTests: true,
      flag: {
        value: "port",
        parse: JSON.parse,
        help: "Serve the inbox and its APIs on this port.",
      },
    },
    users: {
      rule: "object",
      flag: {
        name: "smtp-login",
        value: "name=password",
        collects: "map",
        help: "Require a login.",
      },
    },
    inboxUsers: {
      rule: "object",
      flag: {
        name: "inbox-login",
        value: "name=password",
        collects: "map",
        help: "Require a login for the inbox and its APIs.",
      },
    },
    encryption: {
      rule: choice("optional", "required", "implicit"),
      flag: { value: "mode", help: "TLS for SMTP: optional or required STARTTLS, or implicit." },
    },
    certFile: {
      rule: "file",
      isPath: true,
      flag: { name: "smtp-cert", value: "file", help: "The certificate for SMTP." },
    },
    keyFile: {
      rule: "file",
      isPath: true,
      flag: { name: "smtp-key", value: "file", help: "The certificate's private key." },
    },
    hiddenExtensions: {
      rule: "strings",
      flag: {
        name: "hide-extension",
        value: "name",
        collects: "list",
        help: "Do not announce an extension of SMTP.",
      },
    },
    api: {
      rule: choice("mailpit", "mailhog", "maildev", "mailcatcher", "smtp4dev", "inbucket"),
      flag: { name: "inbox-api", value: "name", help: "The catcher to follow, such as mailhog." },
    },
    limits: {
      rule: "object",
      flag: {
        name: "inbox-limit",
        value: "name=n",
        collects: "map",
        parse: JSON.parse,
        help: "Set one of the server's limits.",
      },
    },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "mailService",
  thread: "at first use",
  startsWithSettings: true,
  endpoints({ address, secondAddress, settings, curl }) {
    const inboxUrl = `http://${secondAddress}`;
    return [
      { label: "SMTP", url: `${schemeOf(settings)}://${address}`, hint: "any mailer" },
      { label: "Inbox", url: inboxUrl, command: `${curl} ${inboxUrl}/api/v1/messages` },
    ];
  },
  backup: { entries: /^(?:CURRENT|MANIFEST-\d+|\d{6,}\.(?:ldb|sst|log|dbtmp)|lost)$/ },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    hasSecondPort: true,
    describe({ hostname, port, address, secondPort, settings }) {
      const { users, inboxUsers } = settings as MailSettings;
      const url = urlOf(schemeOf(settings), address, users);
      const inboxUrl = urlOf("http", `${hostname}:${secondPort ?? 0}`, inboxUsers);
      return {
        url,
        env: { SMTP_URL: url, SMTP_HOST: hostname, SMTP_PORT: String(port), MAILPIT_URL: inboxUrl },
      };
    },
  },
} as const satisfies ServiceDefinition;
