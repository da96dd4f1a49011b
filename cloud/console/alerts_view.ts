/** Firing alerts and silences, from a service's own copy of Alertmanager's API. */
import { parseDuration } from "../../_internal/cli/units.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Context } from "../../web/mod.ts";

/** Sends a request for a path to the service's handler. */
export type AlertApi = (path: string, init?: RequestInit) => Response | Promise<Response>;

type Labels = Record<string, string>;

interface Alert {
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly startsAt: string;
  readonly fingerprint: string;
  readonly status: { readonly silencedBy: string[]; readonly state: string };
}

interface Silence {
  readonly id: string;
  readonly matchers: { name: string; value: string; isRegex: boolean; isEqual: boolean }[];
  readonly endsAt: string;
  readonly comment: string;
  readonly status: { readonly state: string };
}

const MAX_ROWS = 200;
const SPANS = ["1h", "8h", "1d", "7d"];

/** The markup of `.alerts`, whose forms go to `action`. */
export function alertsTemplate(action: string): string {
  return `{{with .alerts}}{{if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
<section class="panel" id="firing"><div class="panel-head"><h2>Firing alerts</h2><span class="muted small">{{.count}}</span></div>
{{- range .firing}}<div class="service"><h3>{{.name}} <span class="badge" data-tone="{{if eq .state "firing"}}bad{{else}}off{{end}}">{{.state}}</span></h3>
<form class="period" method="post" action="${action}"><select class="field" name="span" aria-label="Length of the silence">${
    SPANS.map((span) => `<option>${span}</option>`).join("")
  }</select><button class="button" name="silence" value="{{.fingerprint}}">Silence</button></form>
<p class="wraps">{{.summary}}</p><p class="muted small wraps">Since <time>{{.since}}</time> · <span class="code">{{.labels}}</span></p></div>
{{- else}}<div class="empty"><strong>No alert is firing</strong></div>{{end}}</section>
{{- if .silences}}<section class="panel" id="silences"><div class="panel-head"><h2>Silences</h2></div>
{{- range .silences}}<form class="service" method="post" action="${action}"><span class="code wraps">{{.matchers}}</span><button class="button" name="end" value="{{.id}}">End</button>
<p class="muted small wraps">Until <time>{{.until}}</time> · {{.comment}}</p></form>{{end}}</section>{{end}}{{end}}`;
}

const minuteOf = (time: string): string =>
  new Date(time).toISOString().slice(0, 16).replace("T", " ");

async function ask<Result>(api: AlertApi, path: string, init?: RequestInit): Promise<Result> {
  const response = await api(`/api/v2/${path}`, init);
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text === "" ? undefined as Result : JSON.parse(text);
}

/** Adds or ends the silence that a form names. */
async function change(api: AlertApi, form: FormData): Promise<void> {
  const id = form.get("end");
  if (id !== null) {
    return await ask(api, `silence/${encodeURIComponent(`${id}`)}`, { method: "DELETE" });
  }
  const alert = (await ask<Alert[]>(api, "alerts")).find(({ fingerprint }) =>
    fingerprint === form.get("silence")
  );
  if (alert === undefined) throw new Error("The alert is no longer firing.");
  const nowMs = systemClock.now();
  const silence = {
    matchers: Object.entries(alert.labels).map(([name, value]) => ({
      name,
      value,
      isRegex: false,
    })),
    startsAt: new Date(nowMs),
    endsAt: new Date(nowMs + (parseDuration(String(form.get("span"))) ?? 0)),
    createdBy: "console",
    comment: "Added in the console",
  };
  const headers = { "content-type": "application/json" };
  await ask(api, "silences", { method: "POST", headers, body: JSON.stringify(silence) });
}

/** Returns the data of the view. A form's request makes its change first, and is sent on to `back` if that works. */
export async function describeAlerts(api: AlertApi, c: Context, back: string): Promise<object> {
  try {
    if (c.lazyReq.method === "POST") {
      await change(api, await c.lazyReq.formData());
      return c.redirect(back, 303);
    }
    const alerts = await ask<Alert[]>(api, "alerts");
    const firing = alerts.slice(0, MAX_ROWS).map((alert) => {
      const { labels: { alertname, ...labels }, annotations, status } = alert;
      return {
        name: alertname,
        fingerprint: alert.fingerprint,
        state: status.state === "active"
          ? "firing"
          : status.silencedBy.length
          ? "silenced"
          : "inhibited",
        summary: annotations["summary"] ?? annotations["description"],
        since: minuteOf(alert.startsAt),
        labels: Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
          .join(", "),
      };
    });
    const silences = (await ask<Silence[]>(api, "silences")).filter(({ status }) =>
      status.state !== "expired"
    )
      .slice(0, MAX_ROWS).map(({ id, comment, endsAt, matchers }) => ({
        id,
        comment,
        until: minuteOf(endsAt),
        matchers: matchers.map(({ name, value, isRegex, isEqual }) =>
          name + (isEqual ? isRegex ? "=~" : "=" : isRegex ? "!~" : "!=") + JSON.stringify(value)
        ).join(", "),
      }));
    const count = alerts.length > MAX_ROWS ? `The first ${MAX_ROWS} of ${alerts.length}` : "";
    return { alerts: { firing, silences, count } };
  } catch (error) {
    return { alerts: { problem: (error as Error).message } };
  }
}
