/** The templates of notifications: https://prometheus.io/docs/alerting/latest/notifications/ */
import { findFiles } from "../common/cli/find_files.ts";
import { readText, type Settings } from "../common/yaml/settings.ts";
import * as go from "../../parser/go_template/internal.ts";
import { Escaper, MARKUP } from "./_escaper.ts";
import { MESSAGE_FUNCTIONS } from "./_message_functions.ts";
import { type Message, webhookBody } from "./notice.ts";

/**
 * The names are Alertmanager's, since people's templates call and redefine them. So is the tag that
 * begins a subject, such as `[FIRING:2]`, which mail filters look for.
 */
const DEFINITIONS = `
{{ define "__alertmanager" }}Alertmanager{{ end }}
{{ define "__alertmanagerURL" }}{{ .ExternalURL }}/#/alerts?receiver={{ urlquery .Receiver }}{{ end }}
{{ define "__tag" }}{{ with .Alerts.Firing }}[FIRING:{{ len . }}]{{ else }}[RESOLVED]{{ end }}{{ end }}
{{ define "__subject" }}{{ template "__tag" . }} {{ join ", " .CommonLabels.Values }}{{ end }}
{{ define "__labels" }}{{ range .Labels.SortedPairs }} {{ .Name }}={{ .Value }}{{ end }}{{ end }}
{{ define "__text_alert_list" }}{{ range . -}}
  Alert{{ template "__labels" . }}\n{{ range .Annotations.SortedPairs }}  {{ .Name }}: {{ .Value }}\n{{ end }}
  {{- with .GeneratorURL }}  {{ . }}\n{{ end }}{{ end }}{{ end }}
{{ define "__text_alert_list_markdown" }}{{ range . -}}
  -{{ template "__labels" . }}\n{{ range .Annotations.SortedPairs }}  - {{ .Name }}: {{ .Value }}\n{{ end }}
  {{- with .GeneratorURL }}  - [Graph]({{ . }})\n{{ end }}{{ end }}{{ end }}
{{ define "slack.default.fallback" }}{{ template "slack.default.title" . }}{{ end }}
{{ define "slack.default.color" }}{{ if .Alerts.Firing }}danger{{ else }}good{{ end }}{{ end }}
{{ define "email.default.text" }}{{ with .Alerts.Firing }}Firing\n\n{{ template "__text_alert_list" . }}\n{{ end }}
  {{- with .Alerts.Resolved }}Resolved\n\n{{ template "__text_alert_list" . }}{{ end }}{{ end }}
{{ define "email.default.html" }}<pre>{{ template "email.default.text" . }}</pre>{{ end }}`;
/** The templates that only call another one, or are empty. */
const ALIASES: Readonly<Record<string, string>> = {
  "__description": "",
  "email.default.subject": "__subject",
  "pagerduty.default.client": "__alertmanager",
  "pagerduty.default.clientURL": "__alertmanagerURL",
  "pagerduty.default.description": "__subject",
  "pagerduty.default.instances": "__text_alert_list",
  "slack.default.callbackid": "",
  "slack.default.footer": "",
  "slack.default.iconemoji": "",
  "slack.default.iconurl": "",
  "slack.default.pretext": "",
  "slack.default.text": "",
  "slack.default.title": "__subject",
  "slack.default.titlelink": "__alertmanagerURL",
  "slack.default.username": "__alertmanager",
};

export function callOf(name: string): string {
  return `{{ template "${name}" . }}`;
}

/** A struct whose JSON has the names of its fields without their capitals. */
function structOf(
  fields: Record<string, go.Value>,
  more: Record<string, go.Value> = {},
): go.Struct {
  const members = Object.entries({ ...fields, ...more }).map((
    [name, value],
  ) => [go.title(name), value]);
  const text = () => `{${Object.values(fields).map(go.print).join(" ")}}`;
  return Object.assign(new go.Struct("struct", Object.fromEntries(members), text), {
    toJSON: () => fields,
  });
}

function stringsOf(items: string[]): go.Value {
  return Object.assign(items, {
    members: { Join: (separator: go.Value) => items.join(go.text(separator)) },
  });
}

/** Alertmanager's `KV`, a map with methods. */
function pairsValue(entries: [string, string][]): go.Value {
  const sorted = entries.toSorted(([a], [b]) => +(b === "alertname") - +(a === "alertname"));
  const lists = {
    Names: stringsOf(sorted.map(([name]) => name)),
    Values: stringsOf(sorted.map(([, value]) => value)),
  };
  const pairs = sorted.map(([Name, Value]) => structOf({ Name, Value }));
  const Remove = (it: go.Value) =>
    pairsValue(entries.filter(([key]) => !go.list(it).includes(key)));
  const SortedPairs = Object.assign(pairs, { members: lists });
  return Object.assign(new Map(entries), { members: { ...lists, SortedPairs, Remove } });
}

function dataOf(message: Message, escaper: Escaper): go.Value {
  const body = webhookBody(message);
  const pairs = (json: Record<string, string>) =>
    pairsValue(
      Object.entries(json).map(([name, value]) => [escaper.add(name), escaper.add(value)]),
    );
  const alerts = body.alerts.map((alert, at) => {
    const { startMs, endMs, isResolved } = message.notices[at]!;
    return structOf({
      status: alert.status,
      labels: pairs(alert.labels),
      annotations: pairs(alert.annotations),
      startsAt: go.Time.at(startMs),
      endsAt: go.Time.at(isResolved ? endMs : undefined),
      generatorURL: escaper.add(alert.generatorURL),
      fingerprint: alert.fingerprint,
    });
  });
  const having = (status: string): go.Value => {
    const own = alerts.filter(({ members }) => members.Status === status);
    return Object.assign(own, { members: filters });
  };
  const filters = { Firing: () => having("firing"), Resolved: () => having("resolved") };
  return structOf({
    receiver: escaper.add(body.receiver),
    status: body.status,
    alerts: Object.assign(alerts, { members: filters }),
    groupLabels: pairs(body.groupLabels),
    commonLabels: pairs(body.commonLabels),
    commonAnnotations: pairs(body.commonAnnotations),
    externalURL: escaper.add(body.externalURL),
  }, { version: body.version, groupKey: escaper.add(body.groupKey), truncatedAlerts: "0" });
}

/** Makes a function of a template. Without a source it calls the named one, if there is such. */
export type Compile = (source: string | undefined, name?: string, markup?: RegExp) => Render;
/** A template that fails gives its error, so as not to hide an alert, unless `mayThrow` is set. */
export type Render = (message: Message, mayThrow?: boolean) => string;

/** Reads the key `templates`. */
export function readTemplates(root: Settings): Compile {
  const parse = (source: string, functions = MESSAGE_FUNCTIONS) =>
    new go.CompiledTemplate(source, functions);
  const aliases = Object.entries(ALIASES)
    .map(([name, other]) => `{{ define "${name}" }}${other && callOf(other)}{{ end }}`);
  const files = root.paths("templates").flatMap(findFiles)
    .map((path) => root.attempt(`templates: ${path}`, () => parse(readText(path))));
  const shared = [parse(DEFINITIONS + aliases.join("")), ...files].flatMap((
    { definitions },
  ) => [...definitions]);
  return (source, name = "", markup = MARKUP.none) => {
    const escaper = new Escaper(markup);
    const template = parse(
      source ?? (new Map(shared).has(name) ? callOf(name) : ""),
      escaper.track(MESSAGE_FUNCTIONS),
    );
    template.definitions = new Map([...shared, ...template.definitions]);
    template.print = (value) => escaper.print(value);

    return (message, mayThrow = false) => {
      try {
        return template[mayThrow ? "run" : "runOrExplain"](dataOf(message, escaper), message);
      } finally {
        escaper.clear();
      }
    };
  };
}
