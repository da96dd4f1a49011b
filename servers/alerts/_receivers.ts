/** The `receivers` of an `alertmanager.yml`: webhooks, Slack, PagerDuty and mail. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { anySignal } from "../../_internal/any_signal.ts";
import type { Keys, Settings } from "../common/yaml/settings.ts";
import { quote } from "../../_internal/go_text.ts";
import { timeoutSignal } from "../../_internal/time.ts";
import { title } from "../../parser/go_template/internal.ts";
import { Endpoint, ENDPOINT_KEYS, readUrl, textOrFile, tlsOf } from "../series/http/internal.ts";
import { MARKUP } from "./_escaper.ts";
import { callOf, type Compile, readTemplates, type Render } from "./_message_template.ts";
import { type Receiver, Refusal } from "./_outbox.ts";
import { type Mail, type MailServer, sendMail } from "./_smtp.ts";
import { type Message, webhookBody } from "./notice.ts";
import { type TemplateFault, tryRender } from "./sample.ts";

type Delivery = Receiver["deliver"];
type Format = (message: Message) => unknown;
/** The way to a receiver that takes JSON. */
export type Post = { url(): URL; endpoint: Endpoint; timeoutMs?: number };

/** The keys of a mail server. In `global` they have a prefix. */
function smtpKeys(prefix = ""): Keys {
  const supported = [
    "from",
    "hello",
    "smarthost",
    "auth_username",
    "auth_password",
    "auth_password_file",
    "auth_identity",
    "require_tls",
    "tls_config",
    "force_implicit_tls",
  ];
  const unsupported = ["auth_secret", "auth_secret_file"];
  return [
    ...supported.map((name) => prefix + name),
    ...unsupported.map((name) => ({ unsupported: prefix + name })),
  ];
}

const SLACK_MESSAGE = [
  "channel",
  "username",
  "icon_emoji",
  "icon_url",
  "message_text",
  "link_names",
];
const SLACK_ATTACHMENT = [
  "title",
  "title_link",
  "pretext",
  "text",
  "fallback",
  "footer",
  "callback_id",
  "color",
  "image_url",
  "thumb_url",
  "fields",
  "actions",
  "mrkdwn_in",
];
export const GLOBAL_KEYS: Keys = [
  "resolve_timeout",
  "http_config",
  "slack_api_url",
  "slack_api_url_file",
  "pagerduty_url",
  { ignored: "opsgenie_api_url" },
  { ignored: "wechat_api_url" },
  { ignored: "victorops_api_url" },
  { ignored: "telegram_api_url" },
  ...smtpKeys("smtp_"),
];
const PAGERDUTY_URL = "https://events.pagerduty.com/v2/enqueue";
const PAGERDUTY_V1_PATH = "/generic/2010-04-15/create_event.json";
const PAGERDUTY_DETAILS = {
  firing: '{{ template "pagerduty.default.instances" .Alerts.Firing }}',
  resolved: '{{ template "pagerduty.default.instances" .Alerts.Resolved }}',
  num_firing: "{{ len .Alerts.Firing }}",
  num_resolved: "{{ len .Alerts.Resolved }}",
};
/** PagerDuty's limits. */
const MAX_SUMMARY_LENGTH = 1_024, MAX_EVENT_BYTES = 512_000;
const ESCAPED_LINK = /&lt;(?:https?:|mailto:|[@#!])/;
/** The part of a template by which a fault names it. */
const QUOTED_LENGTH = 60;
const NOT_GIVEN = "\0";
const TIMEOUT_MS = 10_000, MAIL_TIMEOUT_MS = 60_000, IMPLICIT_TLS_PORT = 465;

export function postJson({ url, endpoint, timeoutMs }: Post, format: Format): Delivery {
  return async (message, signal) => {
    const headers = { "content-type": "application/json" }, body = JSON.stringify(format(message));
    const request = { method: "POST", headers, body, timeoutMs: timeoutMs || TIMEOUT_MS, signal };
    const status = await endpoint.exchange(url(), request, ({ status }) => status);
    const Failure = status < 500 && status !== 408 && status !== 429 ? Refusal : Error;
    if (status >= 300) throw new Failure(`the webhook responded with ${status}`);
  };
}

function postVia(settings: Settings, url: () => URL): Post {
  const endpoint = new Endpoint(settings.child("http_config", ENDPOINT_KEYS));
  return { url, endpoint, timeoutMs: settings.durationMs("timeout") };
}

/** Compiles the leaves of a tree, and returns a function that renders them all. */
function compileTree(tree: unknown, leaf: (text: string, key: string) => Format, key = ""): Format {
  if (typeof tree === "string") return leaf(tree, key);
  if (typeof tree !== "object" || tree === null) return () => tree;
  const keys = Object.keys(tree),
    parts = keys.map((it) => compileTree(Reflect.get(tree, it), leaf, it));
  if (Array.isArray(tree)) return (message) => parts.map((part) => part(message));
  return (message) => Object.fromEntries(parts.map((part, i) => [keys[i], part(message)]));
}

function readWebhook(settings: Settings, compile: Compile): Delivery {
  // A result is a string, whatever a label holds, unless its source asks for JSON.
  const payload = compileTree(
    settings.tree("payload"),
    (source) => jsonLeaf(compile(source), /^(?:true|false|0|-?[1-9]\d*)$|\btoJson\b/.test(source)),
  );
  const limit = settings.count("max_alerts") || Infinity;
  return postJson(postVia(settings, readUrl(settings, "url")), (whole) => {
    const message = { ...whole, notices: whole.notices.slice(0, limit) };
    const truncatedAlerts = whole.notices.length - message.notices.length;
    return payload(message) ?? { ...webhookBody(message), truncatedAlerts };
  });
}

function jsonLeaf(render: Format, isJson: boolean): Format {
  return isJson ? (message) => jsonOrText(`${render(message)}`) : render;
}

function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

function readSlack(settings: Settings, compile: Compile): Delivery {
  const pick = (keys: string[]) =>
    Object.fromEntries(keys.map((key) => [key, settings.tree(key) ?? NOT_GIVEN + key]));
  const short = String(settings.flag("short_fields", false));
  const { message_text: text, ...top } = pick(SLACK_MESSAGE), attachment = pick(SLACK_ATTACHMENT);
  const fields = settings.children("fields", ["title", "value", "short"]);
  attachment.fields = fields.map((it) => ({
    short,
    ...Object.fromEntries(it.keys().map((key) => [key, it.text(key)])),
  }));
  attachment.mrkdwn_in = settings.tree("mrkdwn_in") ?? ["fallback", "pretext", "text"];
  const body = compileTree({ ...top, text, attachments: [attachment] }, (source, key) => {
    if (key === "short" || key === "link_names") return () => /^(?:true|yes)$/i.test(source);
    const isMarkup = /^(?:title|(?:pre)?text|fallback|footer|value)$/.test(key);
    // A key that is not given has the named template, if there is one.
    const usual = source[0] === NOT_GIVEN && `slack.default.${source.slice(1).replace("_", "")}`;
    const render = compile(
      usual ? undefined : source,
      usual || "",
      MARKUP[isMarkup ? "slack" : "none"],
    );
    return (message) => render(message) || undefined;
  });

  const post = postVia(settings, readUrl(settings, "api_url"));
  return async (message, signal) => {
    const rendered = body(message);
    await postJson(post, () => rendered)(message, signal);
    if (!ESCAPED_LINK.test(JSON.stringify(rendered))) return;
    return "a link or mention in a label or annotation was sent as text; safeHtml keeps it";
  };
}

function readEmail(settings: Settings, compile: Compile): Delivery {
  const written = settings.text("smarthost");
  const address = settings.origin.view?.addressFor(written) ?? written;
  const [, hostname, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(address) ??
    settings.fail("smarthost", "expected host:port");
  const isImplicit = settings.flag("force_implicit_tls", written.endsWith(`:${IMPLICIT_TLS_PORT}`));
  const user = settings.text("auth_username", "");
  const server: MailServer = {
    hostname: hostname!,
    port: Number(port),
    encryption: isImplicit ? "tls" : settings.flag("require_tls", true) ? "starttls" : "none",
    tls: tlsOf(settings),
    hello: settings.text("hello", "localhost"),
    identity: settings.text("auth_identity", ""),
    user,
    password: user && textOrFile(settings, "auth_password", true) || (() => ""),
  };
  const from = settings.text("from"), to = settings.text("to");
  const given = settings.pairs("headers").map(([name, it]) =>
    [title(name.toLowerCase()), it] as const
  );
  const subject = callOf("email.default.subject");
  const headers = [...new Map([["From", from], ["To", to], ["Subject", subject], ...given])];
  const head = compileTree({ from, to, headers }, (source) => compile(source));
  const [text, html] = (["text", "html"] as const).map((key) => {
    const source = settings.has("text") || settings.has("html")
      ? settings.text(key, "")
      : undefined;
    return compile(source, `email.default.${key}`, key === "html" ? MARKUP.html : MARKUP.none);
  });
  return async (message, cancel) => {
    const mail = head(message) as Mail, id = `<${crypto.randomUUID()}@${server.hello}>`;
    mail.headers = [
      ["Date", new Date(message.timeMs).toUTCString()],
      ["Message-Id", id],
      ...mail.headers,
    ];
    mail.bodies = [["text/plain", text!(message)], ["text/html", html!(message)]];
    using timeout = timeoutSignal(MAIL_TIMEOUT_MS);
    using stop = anySignal([cancel, timeout.signal]);
    await sendMail(server, mail, stop.signal);
  };
}

function shortened(text: string): string {
  const characters = [...text];
  return characters.length > MAX_SUMMARY_LENGTH
    ? `${characters.slice(0, MAX_SUMMARY_LENGTH - 1).join("")}…`
    : text;
}

/** Reads a list of links or images, and leaves out those whose first member renders as nothing. */
function readAttachments(
  settings: Settings,
  key: string,
  names: string[],
  compile: Compile,
): Format {
  const all = settings.children(key, names)
    .map((one) => Object.fromEntries(names.map((name) => [name, one.text(name, "")])));
  const render = compileTree(all, (source) => compile(source));
  return (message) => {
    const kept = (render(message) as typeof all).filter((one) => one[names[0]!]);
    return kept.length > 0 ? kept : undefined;
  };
}

/** A `routing_key` is for version 2 of the Events API, and a `service_key` for version 1 on the same host. */
function readPagerDuty(settings: Settings, compile: Compile): Delivery {
  const serviceKey = textOrFile(settings, "service_key", true);
  const keyOf = serviceKey ?? textOrFile(settings, "routing_key", true) ??
    settings.fail("", "a routing_key or a service_key is required");
  const url = settings.has("url") ? readUrl(settings, "url")() : new URL(PAGERDUTY_URL);
  const post = postVia(settings, () => serviceKey ? new URL(PAGERDUTY_V1_PATH, url) : url);

  const client = settings.text("client", callOf("pagerduty.default.client"));
  const usual = {
    client,
    client_url: callOf("pagerduty.default.clientURL"),
    description: callOf("pagerduty.default.description"),
    source: client,
    severity: "error",
    class: "",
    component: "",
    group: "",
  };
  const sources = Object.entries(usual).map(([key, source]) => [key, settings.text(key, source)]);
  const texts = compileTree(Object.fromEntries(sources), (source) => compile(source));
  const given = settings.child("details", undefined);
  const detailsOf = compileTree(
    {
      ...PAGERDUTY_DETAILS,
      ...Object.fromEntries(given.keys().map((key) => [key, given.tree(key)])),
    },
    (source) => jsonLeaf(compile(source), /\btoJson\b/.test(source)),
  );
  const links = readAttachments(settings, "links", ["href", "text"], compile);
  const images = readAttachments(settings, "images", ["src", "alt", "href"], compile);

  const event = (message: Message, details: unknown) => {
    const { description, client, client_url, ...facts } = texts(message) as typeof usual;
    const action = message.notices.every(({ isResolved }) => isResolved) ? "resolve" : "trigger";
    const incident = createHash("sha256").update(message.group!.key).digest("hex");
    // The key may be a template too, which picks a team's service by a label.
    const key = keyOf().includes("{{") ? compile(keyOf())(message) : keyOf();
    const summary = shortened(description);
    if (serviceKey) {
      const origin = action === "trigger" && { client, client_url };
      return {
        service_key: key,
        event_type: action,
        incident_key: incident,
        description: summary,
        details,
        ...origin,
      };
    }
    const known = Object.entries(facts).filter(([, value]) => value !== "");
    return {
      routing_key: key,
      event_action: action,
      dedup_key: incident,
      payload: { summary, ...Object.fromEntries(known), custom_details: details },
      client,
      client_url,
      links: links(message),
      images: images(message),
    };
  };
  return postJson(post, (message) => {
    const whole = event(message, detailsOf(message));
    if (Buffer.byteLength(JSON.stringify(whole)) <= MAX_EVENT_BYTES) return whole;
    return event(message, {
      error: `The details were left out, since an event has at most ${MAX_EVENT_BYTES} bytes`,
    });
  });
}

const PAGERDUTY_KEYS: Keys = [
  "service_key",
  "service_key_file",
  "routing_key",
  "routing_key_file",
  "url",
  "http_config",
  "timeout",
  "client",
  "client_url",
  "description",
  "details",
  "images",
  "links",
  "source",
  "severity",
  "class",
  "component",
  "group",
];
const SLACK_KEYS: Keys = [
  ...SLACK_MESSAGE,
  ...SLACK_ATTACHMENT,
  "http_config",
  "timeout",
  "api_url",
  "api_url_file",
  "short_fields",
  { unsupported: "update_message", unless: "false" },
];
/** For each integration: its reader, its keys, and their prefix in `global`. */
const KINDS = [
  [
    "webhook",
    readWebhook,
    ["http_config", "timeout", "url", "url_file", "max_alerts", "payload"],
    "",
  ],
  ["email", readEmail, ["to", "headers", "html", "text", ...smtpKeys()], "smtp_"],
  ["slack", readSlack, SLACK_KEYS, "slack_"],
  ["pagerduty", readPagerDuty, PAGERDUTY_KEYS, "pagerduty_"],
] as const;

/** One of a receiver's ways to reach people. */
export interface Integration extends Receiver {
  /** Renders its templates for sample alerts. */
  check(): TemplateFault[];
}

function readIntegration(
  name: string,
  [kind, read]: typeof KINDS[number],
  settings: Settings,
  compile: Compile,
): Integration {
  const sendsResolved = settings.flag("send_resolved", kind === "webhook" || kind === "pagerduty");
  const renders = new Map<string, Render>();
  let isRead = false;
  const noting: Compile = (source, usual, markup) => {
    const render = compile(source, usual, markup);
    if (!isRead) renders.set(source ?? callOf(usual!), render);
    return render;
  };
  const deliver = settings.attempt("", () => read(settings, noting));
  isRead = true;

  const check = () =>
    [...renders].flatMap(([source, render]) =>
      tryRender(`${name}: ${quote(source.slice(0, QUOTED_LENGTH))}`, render, sendsResolved)
    );
  return { name, sendsResolved, deliver, check };
}

/** Reads the integrations of each receiver. */
export function readReceivers(root: Settings, global: Settings): Map<string, Integration[]> {
  const compile = readTemplates(root), receivers = new Map<string, Integration[]>();
  const keys = KINDS.map(([kind]) => `${kind}_configs`);
  for (const own of root.children("receivers", ["name", ...keys])) {
    const name = own.text("name");
    if (receivers.has(name)) own.fail("name", `${JSON.stringify(name)} is repeated`);
    const integrations = KINDS.flatMap((entry) => {
      const [kind, , keys, prefix] = entry;
      return own.children(`${kind}_configs`, ["send_resolved", ...keys]).map((one, i) =>
        readIntegration(`${name}/${kind}[${i}]`, entry, one.withDefaults(global, prefix), compile)
      );
    });
    receivers.set(name, integrations);
  }
  return receivers;
}
