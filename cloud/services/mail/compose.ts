/** The images of Mailpit, MailHog, MailDev, MailCatcher, smtp4dev and Inbucket. */
import { posix } from "node:path";
import { parseDuration } from "../../../_internal/cli/units.ts";
import { defined } from "../../../_internal/defined.ts";
import { PRODUCTS } from "../../../servers/mail/products/internal.ts";
import type { Container, Image, Reading, Reference } from "../../image_settings/container.ts";
import { ImageOptions, OFF, type OptionTable } from "./_image_options.ts";

const MAILPIT = PRODUCTS.mailpit.defaults;
const MAILHOG = PRODUCTS.mailhog.defaults;
const MAILDEV = PRODUCTS.maildev.defaults;
const MAILCATCHER = PRODUCTS.mailcatcher.defaults;
const SMTP4DEV = PRODUCTS.smtp4dev.defaults;
const INBUCKET = PRODUCTS.inbucket.defaults;
const IMAP_PORT = 143;
const POP3_PORT = 110;
const INBUCKET_POP3_PORT = 1_100;
const MIB = 2 ** 20;
/** Where the data is if no option names a folder. Nothing is mounted there, so it goes with the container. */
const OWN_DATA = "/var/lib/groundwork-mail";
const ROOT_PATH = /^\/?$/;
const NO_CORS = "pages of other sites cannot use its API";

const MAILPIT_OPTIONS: OptionTable = {
  prefix: /^MP_/,
  aliases: {
    "-d": "database",
    "-l": "listen",
    "-m": "max",
    "-s": "smtp",
    "-t": "tag",
    "MP_DATA_FILE": "database",
    "MP_MAX_MESSAGES": "max",
    "MP_SMTP_BIND_ADDR": "smtp",
    "MP_SMTP_SSL_CERT": "smtp-tls-cert",
    "MP_SMTP_SSL_KEY": "smtp-tls-key",
    "MP_SMTP_TLS_REQUIRED": "smtp-require-starttls",
    "MP_UI_BIND_ADDR": "listen",
  },
  relaying: /^smtp-(?:relay|forward)-/,
  fixed: [
    { names: /^webroot$/, value: ROOT_PATH },
    {
      names: /^(?:ui-(?:tls|ssl)-|pop3-auth|smtp-allowed-recipients$|webhook-url$|chaos-triggers$)/,
    },
    { names: /^tag$|^tags-(?:config|disable)$/ },
    {
      names:
        /^(?:use-message-dates|ignore-duplicate-ids|(?:smtp-)?strict-rfc-headers|tags-(?:title-case|username))$/,
      value: OFF,
    },
    { names: /^send-api-auth(?:-file)?$/ },
    {
      names: /^send-api-auth-accept-any$/,
      value: OFF,
      note: "/api/v1/send has the same logins as the rest of its API",
    },
    { names: /^api-cors$/, note: NO_CORS },
    {
      names: /^enable-(?:chaos|prometheus|spamassassin)$/,
      value: OFF,
      note: "it runs without Mailpit's chaos, metrics and spam checks",
    },
  ],
};

const MAILHOG_OPTIONS: OptionTable = {
  prefix: /^MH_/,
  aliases: {},
  relaying: /^outgoing-smtp$/,
  fixed: [
    { names: /^ui-web-path$/, value: ROOT_PATH },
    { names: /^auth-file$/ },
    { names: /^invite-jim$/, value: OFF },
    { names: /^cors-origin$/, note: NO_CORS },
  ],
};

const MAILDEV_OPTIONS: OptionTable = {
  prefix: /^MAILDEV_/,
  aliases: { "-s": "smtp", "-w": "web", "MAILDEV_SMTP_PORT": "smtp", "MAILDEV_WEB_PORT": "web" },
  relaying: /^(?:outgoing-|auto-relay)/,
  fixed: [
    { names: /^base-pathname$/, value: ROOT_PATH },
    { names: /^(?:https|disable-web|mcp)$/, value: OFF },
  ],
};

const MAILCATCHER_OPTIONS: OptionTable = {
  prefix: /^MAILCATCHER_/,
  aliases: {},
  fixed: [{ names: /^http-path$/, value: ROOT_PATH }],
};

const SMTP4DEV_OPTIONS: OptionTable = {
  prefix: /^(?:ServerOptions__|(?=RelayOptions__))/i,
  aliases: {
    "--smtpport": "port",
    "--db": "database",
    "--messagestokeep": "numberofmessagestokeep",
  },
  relaying: /^relay(?:options--)?smtpserver$/,
  fixed: [
    { names: /^basepath$/, value: ROOT_PATH },
    { names: /^smtpallowanycredentials$/, value: /^true$/i },
    { names: /^(?:web)?authenticationrequired$/, value: OFF },
    { names: /^(?:mailbox|oauth2|tlscertificate|delivertostdout|exitafter)|validationexpression$/ },
    { names: /^(?:imap|pop3)port$/, value: OFF, note: "it runs without IMAP and POP3" },
  ],
};

const INBUCKET_OPTIONS: OptionTable = {
  prefix: /^INBUCKET_/,
  aliases: {},
  fixed: [
    { names: /^web-basepath$/, value: ROOT_PATH },
    { names: /^mailboxnaming$/, value: /^local$/i },
    { names: /^smtp-default(?:accept|store)$/, value: /^true$/i },
    { names: /^lua-|^smtp-(?:reject|discard)/ },
    { names: /^smtp-forcetls$/, value: OFF },
    { names: /^storage-mailboxmsgcap$/, value: /^(?:0|[5-9]\d|\d{3,})$/ },
    { names: /^pop3-addr$/, note: "it runs without POP3" },
  ],
};

/** Reads Mailpit's logins, `name:password` with white space between them, from an option or its file. */
function readLogins(
  container: Container,
  options: ImageOptions,
  name: string,
): Record<string, string> | undefined {
  const file = options.text(`${name}-file`);
  const text = `${options.text(name) ?? ""} ${file ? container.read(container.resolve(file)) : ""}`;
  const logins = [...text.matchAll(/([^\s:]+):(\S+)/g)].map(([, user, secret]) => [user, secret]);

  if (logins.length === 0 && text.trim() !== "") container.fail(`${name} needs name:password`);
  if (logins.some(([, secret]) => /^(?:\$\w+\$|\{S?SHA\})/.test(secret!))) {
    container.refuse(`a hashed password in ${name}`);
  }
  return logins.length > 0 ? Object.fromEntries(logins) : undefined;
}

function readMailpitTls(options: ImageOptions): object {
  const isImplicit = options.isOn("smtp-require-tls");
  const isRequired = options.isOn("smtp-require-starttls");
  const encryption = isImplicit ? "implicit" : isRequired ? "required" : "optional";

  // With `sans:HOST` for both files, Mailpit makes a certificate.
  if (options.peek("smtp-tls-cert")?.startsWith("sans:")) {
    options.text("smtp-tls-cert");
    options.text("smtp-tls-key");
    return { encryption };
  }

  const certFile = options.file("smtp-tls-cert");
  const keyFile = options.file("smtp-tls-key");
  return certFile || isImplicit || isRequired ? { encryption, certFile, keyFile } : {};
}

function readMailpitLimits(container: Container, options: ImageOptions): object {
  const age = options.text("max-age");
  return defined({
    // Zero turns a limit of Mailpit off. The server's own then holds.
    maxMessages: (options.integer("max") ?? MAILPIT.limits!.maxMessages) || undefined,
    maxMessageBytes: (options.integer("max-message-size") ?? 0) * MIB || undefined,
    maxRecipients: options.integer("smtp-max-recipients") || MAILPIT.limits!.maxRecipients,
    maxAgeMs: age && readAgeMs(container, age),
  });
}

function readMailpit(container: Container): Reading {
  const options = new ImageOptions(container, MAILPIT_OPTIONS);
  const users = readLogins(container, options, "smtp-auth");
  const takesAnyLogin = options.isOn("smtp-auth-accept-any");
  const tls = readMailpitTls(options);
  const hasTls = Object.keys(tls).length > 0;
  if (!options.isOn("smtp-auth-allow-insecure") && (users || takesAnyLogin) && !hasTls) {
    container.fail("as in the image, a login needs TLS or MP_SMTP_AUTH_ALLOW_INSECURE");
  }
  options.text("database");

  const reading = {
    port: options.integer("smtp") ?? MAILPIT.smtpPort,
    otherPorts: { inbox: options.integer("listen") ?? MAILPIT.httpPort },
    settings: defined({
      users: takesAnyLogin ? undefined : users,
      inboxUsers: readLogins(container, options, "ui-auth"),
      hiddenExtensions: users || takesAnyLogin ? undefined : ["AUTH"],
      limits: readMailpitLimits(container, options),
      ...tls,
    }),
  };
  options.finish();
  return reading;
}

function readMailHog(container: Container): Reading {
  const options = new ImageOptions(container, MAILHOG_OPTIONS);
  const port = options.integer("smtp-bind-addr") ?? MAILHOG.smtpPort;
  const inbox = options.integer("api-bind-addr") ?? MAILHOG.httpPort;
  if ((options.integer("ui-bind-addr") ?? MAILHOG.httpPort) !== inbox) {
    container.refuse("a port for the UI that differs from that of the API");
  }

  options.text("maildir-path");
  options.finish();
  return { port, otherPorts: { inbox }, settings: { api: "mailhog" } };
}

/** Up to version 1.1.0, MailDev's image listened on the usual ports of SMTP and HTTP. */
function mailDevPorts({ repository, tag }: Reference): [smtp: number, web: number] {
  const isOld = repository.startsWith("djfarrelly/") || /^(?:0\.|1\.0\.|1\.1\.0)/.test(tag);
  return isOld ? [25, 80] : [MAILDEV.smtpPort, MAILDEV.httpPort];
}

function readMailDev(container: Container): Reading {
  const options = new ImageOptions(container, MAILDEV_OPTIONS);
  const [smtpPort, webPort] = mailDevPorts(container);
  const loginOf = (kind: string) => {
    const [user, password] = [options.text(`${kind}-user`), options.text(`${kind}-pass`)];
    return user && password ? { [user]: password } : undefined;
  };
  const users = loginOf("incoming");
  // STARTTLS is not offered anyway.
  const hidden = options.text("hide-extensions")?.toUpperCase().match(/\w+/g)
    ?.filter((name) => name !== "STARTTLS") ?? [];
  options.text("mail-directory");

  const reading = {
    port: options.integer("smtp") ?? smtpPort,
    otherPorts: { inbox: options.integer("web") ?? webPort },
    settings: defined({
      api: "maildev",
      users,
      inboxUsers: loginOf("web"),
      hiddenExtensions: users ? hidden : [...hidden, "AUTH"],
      limits: defined({
        maxMessages: options.integer("max-emails") || undefined,
        maxMessageBytes: options.integer("max-message-size") || undefined,
      }),
      ...options.isOn("incoming-secure") && {
        encryption: "implicit",
        certFile: options.file("incoming-cert"),
        keyFile: options.file("incoming-key"),
      },
    }),
  };
  options.finish();
  return reading;
}

function readMailCatcher(container: Container): Reading {
  const options = new ImageOptions(container, MAILCATCHER_OPTIONS);
  const port = options.integer("smtp-port") ?? MAILCATCHER.smtpPort;
  const inbox = options.integer("http-port") ?? MAILCATCHER.httpPort;
  const limits = defined({ maxMessages: options.integer("messages-limit") || undefined });

  options.finish();
  return { port, otherPorts: { inbox }, settings: { api: "mailcatcher", limits } };
}

function readSmtp4devTls(container: Container, options: ImageOptions): string | undefined {
  const mode = options.text("tlsmode")?.toLowerCase() ?? "none";
  const isRequired = options.isOn("secureconnectionrequired");
  if (mode === "implicittls") return "implicit";
  if (mode === "starttls") return isRequired ? "required" : "optional";
  if (mode !== "none") container.fail("TlsMode must be None, StartTls or ImplicitTls");
  if (isRequired) container.refuse("SecureConnectionRequired without a TlsMode");
  return undefined;
}

function readSmtp4dev(container: Container): Reading {
  const options = new ImageOptions(container, SMTP4DEV_OPTIONS);
  const urls = options.text("urls") ?? "http://*";
  const url = /^http:\/\/[^;/]+?(?::(?<port>\d+))?\/?$/.exec(urls)?.groups;
  if (url === undefined) container.refuse(`Urls=${urls}, which is not one HTTP address,`);
  if (/^3\.[01](?!\d)/.test(container.tag)) {
    container.notes.add("/api/messages returns a page, as it does since smtp4dev 3.2");
  }

  const port = options.integer("port") ?? SMTP4DEV.smtpPort;
  const settings = defined({
    api: "smtp4dev",
    encryption: readSmtp4devTls(container, options),
    limits: defined({
      maxMessages: (options.integer("numberofmessagestokeep") ?? SMTP4DEV.limits!.maxMessages) ||
        undefined,
      maxMessageBytes: options.integer("maxmessagesize") || undefined,
    }),
  });
  const missingProtocols = {
    [options.peek("imapport") ?? IMAP_PORT]: "IMAP",
    [options.peek("pop3port") ?? POP3_PORT]: "POP3",
  };
  options.finish();
  const inbox = Number(url["port"] ?? SMTP4DEV.httpPort);
  return { port, otherPorts: { inbox }, missingProtocols, settings };
}

/** Returns the age at which messages are deleted. Zero turns that off. */
function readAgeMs(container: Container, age: string): number | undefined {
  const ageMs = age === "0" ? 0 : parseDuration(age);
  return (ageMs ?? container.fail(`"${age}" is not an age such as 72h`)) || undefined;
}

function readInbucket(container: Container): Reading {
  const options = new ImageOptions(container, INBUCKET_OPTIONS);
  const port = options.integer("smtp-addr") ?? INBUCKET.smtpPort;
  const inbox = options.integer("web-addr") ?? INBUCKET.httpPort;
  const age = options.text("storage-retentionperiod");
  const { maxRecipients, maxMessageBytes, maxAgeMs } = INBUCKET.limits!;
  options.text("storage-params");

  const settings = defined({
    api: "inbucket",
    limits: defined({
      maxRecipients: options.integer("smtp-maxrecipients") ?? maxRecipients,
      maxMessageBytes: options.integer("smtp-maxmessagebytes") ?? maxMessageBytes,
      maxAgeMs: age === undefined ? maxAgeMs : readAgeMs(container, age),
    }),
    ...options.isOn("smtp-tlsenabled") && {
      encryption: "optional",
      certFile: options.file("smtp-tlscert"),
      keyFile: options.file("smtp-tlsprivkey"),
    },
  });
  const pop3Port = options.peek("pop3-addr")?.split(":").at(-1) ?? INBUCKET_POP3_PORT;
  options.finish();
  return { port, otherPorts: { inbox }, missingProtocols: { [pop3Port]: "POP3" }, settings };
}

/** Returns the folder that an option names, for an image that keeps nothing without it. */
function folderIn(container: Container, table: OptionTable, name: string): string | undefined {
  return new ImageOptions(container, table).text(name);
}

export const IMAGES: readonly Image[] = [{
  names: /^axllent\/mailpit$/,
  describe: () => ({ ports: [MAILPIT.smtpPort, 1_110, MAILPIT.httpPort] }),
  programs: /^mailpit$/,
  dataPaths(container) {
    const file = folderIn(container, MAILPIT_OPTIONS, "database");
    return [file === undefined ? OWN_DATA : posix.dirname(file)];
  },
  variables: /^MP_/,
  isLight: true,
  read: readMailpit,
}, {
  names: /^(?:mailhog|jcalonso|cd2team|anatomicjc|blueimp)\/mailhog$/,
  describe: () => ({ ports: [MAILHOG.smtpPort, MAILHOG.httpPort] }),
  programs: /^MailHog$/,
  dataPaths: (container) => [folderIn(container, MAILHOG_OPTIONS, "maildir-path") ?? OWN_DATA],
  variables: /^MH_/,
  isLight: true,
  read: readMailHog,
}, {
  names: /^(?:maildev|djfarrelly)\/maildev$/,
  describe: (reference) => ({ ports: mailDevPorts(reference) }),
  programs: /^maildev$/,
  dataPaths: (container) => [folderIn(container, MAILDEV_OPTIONS, "mail-directory") ?? OWN_DATA],
  variables: /^MAILDEV_/,
  isLight: true,
  read: readMailDev,
}, {
  names: /^(?:sj26|dockage|schickling)\/mailcatcher$/,
  describe: () => ({ ports: [MAILCATCHER.smtpPort, MAILCATCHER.httpPort] }),
  programs: /^mailcatcher$/,
  dataPaths: () => [OWN_DATA],
  variables: /^$/,
  isLight: true,
  read: readMailCatcher,
}, {
  names: /^rnwood\/smtp4dev$/,
  describe: () => ({ ports: [SMTP4DEV.smtpPort, SMTP4DEV.httpPort, POP3_PORT, IMAP_PORT] }),
  programs: /^Rnwood\.Smtp4dev$/,
  dataPaths: () => ["/smtp4dev"],
  variables: SMTP4DEV_OPTIONS.prefix,
  isLight: true,
  read: readSmtp4dev,
}, {
  names: /^inbucket\/inbucket$/,
  describe: () => ({ ports: [INBUCKET_POP3_PORT, INBUCKET.smtpPort, INBUCKET.httpPort] }),
  programs: /^(?:inbucket|start-inbucket\.sh)$/,
  dataPaths(container) {
    const parameters = new ImageOptions(container, INBUCKET_OPTIONS).text("storage-params") ?? "";
    return [/\bpath:([^,]+)/.exec(parameters)?.[1] ?? "/storage"];
  },
  variables: INBUCKET_OPTIONS.prefix,
  isLight: true,
  read: readInbucket,
}];
