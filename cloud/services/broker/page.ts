/** The console's page of the broker: queues, topics and groups, their messages, and dead letters. */
import { activityOf } from "../../../servers/common/activity.ts";
import { isJson } from "../../../_internal/is_json.ts";
import { KafkaError, type TopicInfo } from "../../../servers/broker/client/mod.ts";
import { AmqpError, type Broker, type QueueInfo } from "../../../servers/broker/mod.ts";
import { BROKER, type BrokerSettings } from "./definition.ts";
import type { ConsolePage, Endpoint } from "../../stack/service.ts";
import { cellOf, tableTemplate, textOf, valueOfBytes } from "../../console/grid.ts";
import { parseTypedJson } from "../../console/typed_json.ts";
import { liveTemplate, mountLive } from "../../console/live_view.ts";
import type { Context } from "../../../web/mod.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import { serveModule } from "../../console/assets.ts";
import { systemClock } from "../../../_internal/time.ts";
import { checkSeen, markOf } from "../../console/marks.ts";
import { hidePasswords } from "../../console/hide_passwords.ts";

const MAX_ROWS = 200;
const MAX_MESSAGES = 15;
const MAX_PARTITIONS = 16;
const PREVIEW_BYTES = 4_000;
const VIEWS = ["Overview", "Exchanges", "Connections", "Publish", "Live"];
const REFRESH_MS = 2_000;

const TEMPLATE = `
<div class="page-head"><h1>Broker</h1>
<nav class="tabs" aria-label="Views">{{range .tabs}}<a href="/broker?view={{.id}}"{{if .current}} aria-current="page"{{end}}>{{.title}}</a>{{end}}</nav>
<span class="badge" data-tone="warn" id="broker-state" role="status" hidden>Not updating</span></div>
{{- if .problem}}<p class="banner" role="alert">{{.problem}}</p>{{end}}
{{- if .notice}}<p class="panel notice" role="status">{{.notice}}</p>{{end}}
{{- range .lists}}<section class="panel"><div class="panel-head"><h2>{{.title}}</h2></div>
{{- if .rows}}${
  tableTemplate("{{.title}}", "")
}{{else}}<p class="empty">None at the moment.</p>{{end}}</section>{{end}}
{{- if .is.live}}${liveTemplate("/broker")}{{end}}
{{- if .is.publish}}<form class="panel form" id="publish" method="post" action="/broker/change?view=publish"><div class="row fields">
<label>Send to<select class="field" name="to">{{range .targets}}<option {{if eq . $.sent.to}}selected{{end}}>{{.}}</option>{{end}}</select></label>
<label>{{if not .shown.topics}}Routing key{{else if .shown.queues}}Routing key, or the record's key{{else}}Key{{end}}<input class="field code" name="key" value="{{.sent.key}}"></label>
<label>Headers, as a JSON object<input class="field code" name="headers" value="{{.sent.headers}}"></label></div>
<label>Body<textarea class="field code" name="body" rows="6">
{{.sent.body}}</textarea></label><div><button class="button primary" name="do" value="publish">Publish</button></div></form>{{end}}
{{- if .is.overview}}
<div class="stack broker" id="broker">
{{- if .dead}}
<section class="panel" id="dead"><h2>Dead letters</h2>
<div class="table-wrap"><table>
<thead><tr><th>Queue</th><th class="num">Messages</th><th class="wide">The oldest came from</th><th class="wide">Reason</th><th><span class="sr">Action</span></th></tr></thead>
<tbody>{{range .dead}}<tr><td><a href="/broker{{.link}}">{{.name}}</a></td><td class="num">{{.count}}</td><td class="wide">{{.origin}}</td><td class="wide text">{{.reason}}</td>
<td class="num"><form method="post" action="/broker"><input type="hidden" name="queue" value="{{.name}}"><button class="button" id="redrive-{{.name}}">Send again</button></form></td></tr>{{end}}</tbody>
</table></div></section>
{{- end}}
{{- with .view}}
<section class="panel" id="messages"><div class="panel-head"><h2>{{.title}}</h2><form class="row" method="post" action="/broker/change"><input type="hidden" name="to" value="{{.target}}">{{with .seen}}<input type="hidden" name="seen" value="{{.}}">{{end}}
{{- if .isQueue}}<button class="button danger" name="do" value="purge" data-confirm="Delete all messages of the {{.target}}?">Purge</button>{{end}}
{{- if .target}}<button class="button danger" name="do" value="delete" data-confirm="Delete the {{.target}} and all that is in it?">Delete</button>{{end}}<a href="/broker">Close</a></form></div>
{{- if .messages}}
{{- range .messages}}<article class="message">
<dl class="facts">{{range .facts}}<div><dt>{{.name}}</dt><dd class="code">{{.value}}</dd></div>{{end}}</dl>
<div><h3>Body</h3><div class="value body" tabindex="0" {{if .isJson}}data-json{{end}}>{{.body}}</div></div>
{{- if .headers}}<div><h3>Headers</h3><pre class="value headers" tabindex="0">{{.headers}}</pre></div>{{end}}
</article>{{end}}
{{- else}}<p class="empty">{{.empty}}</p>{{end}}
</section>
{{- end}}
{{- if .shown.queues}}
<section class="panel" id="queues"><h2>Queues</h2>
{{- if .queues}}
<div class="table-wrap"><table>
<thead><tr><th>Name</th><th class="num">Ready</th><th class="num">Unacked</th><th class="num wide">Pending</th><th class="num wide">Consumers</th><th class="num">In/s</th><th class="num wide">Acked/s</th></tr></thead>
<tbody>{{range .queues}}<tr><td class="text"><a href="/broker{{.link}}">{{.name}}</a></td><td class="num">{{.ready}}</td><td class="num">{{.unacknowledged}}</td><td class="num wide">{{.pending}}</td><td class="num wide">{{.consumers}}</td><td class="num">{{.inRate}}</td><td class="num wide">{{.outRate}}</td></tr>{{end}}</tbody>
</table></div>
{{- else}}<p class="empty">No queues yet. Try <span class="code">{{.tryQueue}}</span></p>{{end}}
</section>
{{- end}}
{{- if .shown.topics}}
<div class="grid">
<section class="panel" id="topics"><h2>Topics</h2>
{{- if .topics}}
<div class="table-wrap"><table>
<thead><tr><th>Name</th><th class="num wide">Partitions</th><th class="num">Records</th><th class="num">In/s</th></tr></thead>
<tbody>{{range .topics}}<tr><td class="text"><a href="/broker{{.link}}">{{.name}}</a></td><td class="num wide">{{.partitions}}</td><td class="num">{{.records}}</td><td class="num">{{.inRate}}</td></tr>{{end}}</tbody>
</table></div>
{{- else}}<p class="empty">No topics yet. Try <span class="code">{{.tryTopic}}</span></p>{{end}}
</section>
<section class="panel" id="groups"><h2>Consumer groups</h2>
{{- if .groups}}
<div class="table-wrap"><table>
<thead><tr><th>Group</th><th class="wide">State</th><th class="num">Members</th><th class="num">Lag</th></tr></thead>
<tbody>{{range .groups}}<tr><td class="text">{{.name}}</td><td class="wide">{{.state}}</td><td class="num">{{.members}}</td><td class="num">{{.lag}}</td></tr>{{end}}</tbody>
</table></div>
{{- else}}<p class="empty">No group has read a topic yet.</p>{{end}}
</section>
</div>
{{- end}}
{{- if .isCut}}<p class="muted small">Each list shows its first ${MAX_ROWS} rows.</p>{{end}}
</div>{{end}}
`;

const STYLE = `
.broker .text { white-space: normal; overflow-wrap: anywhere; }
.message { display: grid; gap: 8px 16px; grid-template-columns: repeat(auto-fit, minmax(min(100%, 380px), 1fr)); padding: 14px 0; border-top: 1px solid var(--line); }
.message .facts { grid-column: 1 / -1; }
.message .facts div { align-items: baseline; max-width: 100%; }
.message dt { flex: none; }
.message dd { min-width: 0; overflow-wrap: anywhere; }
.message h3 { margin-bottom: 4px; font-size: 12.5px; color: var(--muted); }
.message .value { max-height: 240px; font-size: 12.5px; }
.broker td { vertical-align: middle; }
.broker .grid { align-items: start; }
`;

/** The query string of a queue or topic. The template puts the page's path before it. */
const linkTo = (kind: string, name: string): string => `?${kind}=${encodeURIComponent(name)}`;

function preview(bytes: Uint8Array | null): string {
  if (bytes === null) return "";
  // A character that the cut would split does not make the rest binary.
  return textOf(valueOfBytes(bytes.subarray(0, 64 * PREVIEW_BYTES)), PREVIEW_BYTES);
}

/** Writes headers as JSON. Bytes become text, and integers beyond 2^53 strings. */
function formatHeaders(headers: object): string {
  const write = function (this: Record<string, unknown>, name: string, value: unknown): unknown {
    // A `Buffer` has been through its `toJSON()` by now.
    if (this[name] instanceof Uint8Array) return preview(this[name]);
    if (typeof value !== "bigint") return value;
    return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  };
  return Object.keys(headers).length === 0
    ? ""
    : textOf(JSON.stringify(headers, write, 2), 4 * PREVIEW_BYTES);
}

/** Describes a message. Of `facts`, those without a value are left out. */
function describeMessage(bytes: Uint8Array | null, headers: object, facts: object): object {
  const body = bytes === null ? "(tombstone)" : preview(bytes);
  const write = (value: unknown) =>
    value instanceof Date ? value.toJSON() : textOf(value, PREVIEW_BYTES);
  return {
    body,
    isJson: /^\s*[[{]/.test(body) && isJson(body),
    headers: formatHeaders(headers),
    facts: Object.entries({ ...facts, size: formatSize(bytes?.length ?? 0) })
      .map(([name, value]) => ({ name, value: write(value) })).filter(({ value }) => value),
  };
}

/** Turns counters into rates between visits that are at least a second apart. */
class Rates {
  #samples = new Map<string, { count: number; timeMs: number; rate: string }>();
  #previous = this.#samples;

  /** Begins a visit, and forgets the counters that the last one did not see. */
  begin(): void {
    this.#previous = this.#samples;
    this.#samples = new Map();
  }

  of(name: string, count: number): string {
    const timeMs = systemClock.monotonic();
    let sample = this.#previous.get(name);
    const ageMs = timeMs - (sample?.timeMs ?? -Infinity);
    if (sample === undefined || ageMs > 10 * REFRESH_MS) sample = { count, timeMs, rate: "–" };
    else if (ageMs >= 1_000) {
      const rate = formatNumber(Math.max(0, count - sample.count) * 1_000 / ageMs);
      sample = { count, timeMs, rate };
    }
    this.#samples.set(name, sample);
    return sample.rate;
  }
}

async function deadLetters({ amqp }: Broker, queues: readonly QueueInfo[]) {
  const rows = [];
  for (const { name, ready } of queues.filter(({ ready }) => ready > 0).slice(0, MAX_ROWS)) {
    // It may be exclusive, or gone by now.
    const death = (await amqp.peek(name, 1).catch(() => []))[0]?.death;
    if (death === undefined) continue;
    const [origin, reason] = [death.queue, death.error ?? death.reason];
    rows.push({ name, link: linkTo("queue", name), count: formatNumber(ready), origin, reason });
  }
  return rows;
}

/** Returns a mark that changes when a message arrives in a queue or a topic, but not when one leaves. */
async function markOfArrivals(
  { amqp, kafka }: Broker,
  kind: string | undefined,
  name: string,
): Promise<string> {
  if (kind !== "topic") {
    return markOf((await amqp.queues()).find((queue) => queue.name === name)?.published);
  }
  const [{ partitions }] = await kafka.topics([name]) as [TopicInfo];
  return markOf(partitions.map(({ endOffset }) => endOffset));
}

async function queueView(broker: Broker, name: string) {
  const seen = await markOfArrivals(broker, "queue", name);
  const messages = (await broker.amqp.peek(name, MAX_MESSAGES)).map((message) => {
    const { exchange, routingKey, body, headers, death } = message;
    const { headers: _, ...properties } = message.properties;
    const deadLetterOf = death && `${death.queue}: ${death.error ?? death.reason}`;
    return describeMessage(body, headers, {
      routingKey,
      exchange,
      ...properties,
      "dead letter of": deadLetterOf,
    });
  });
  return {
    target: `queue ${name}`,
    seen,
    isQueue: true,
    title: `Next in ${name}`,
    messages,
    empty: "No message is waiting.",
  };
}

async function topicView(broker: Broker, topic: string) {
  const { kafka } = broker;
  const seen = await markOfArrivals(broker, "topic", topic);
  const [{ partitions }] = await kafka.topics([topic]) as [TopicInfo];
  const latest = [];
  for (const { partition, startOffset, endOffset } of partitions.slice(0, MAX_PARTITIONS)) {
    const offset = Math.max(startOffset, endOffset - MAX_MESSAGES);
    latest.push(...(await kafka.read({ topic, partition, offset })).records.slice(-MAX_MESSAGES));
  }
  latest.sort((a, b) => b.timestamp - a.timestamp || b.offset - a.offset);
  const messages = latest.slice(0, MAX_MESSAGES).map((record) => {
    const { key, value, headers, partition, offset, timestamp } = record;
    return describeMessage(value, headers, {
      key: preview(key),
      partition,
      offset,
      timestamp: new Date(timestamp),
    });
  });
  return {
    target: `topic ${topic}`,
    seen,
    title: `Latest in ${topic}`,
    messages,
    empty: "It has no records.",
  };
}

function isRefusal(error: unknown): error is Error {
  return error instanceof AmqpError || error instanceof KafkaError;
}

async function viewOf(broker: Broker, query: URLSearchParams) {
  const [queue, topic] = [query.get("queue"), query.get("topic")];
  try {
    return queue ? await queueView(broker, queue) : topic ? await topicView(broker, topic) : null;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { title: queue || topic, messages: [], empty: error.message };
  }
}

async function pageOf(broker: Broker, query: URLSearchParams, rates: Rates) {
  const { amqp, kafka } = broker;
  const lists = await Promise.all([amqp.queues(), kafka.topics(), kafka.groups()]);
  const [queues, topics, groups] = lists;
  const [dead, view] = [await deadLetters(broker, queues), await viewOf(broker, query)];
  const sum = (topic: TopicInfo, field: "startOffset" | "endOffset") =>
    topic.partitions.reduce((total, partition) => total + partition[field], 0);
  rates.begin();
  return {
    dead,
    view,
    isCut: lists.some(({ length }) => length > MAX_ROWS),
    queues: queues.slice(0, MAX_ROWS).map((queue) => ({
      name: queue.name,
      link: linkTo("queue", queue.name),
      ready: formatNumber(queue.ready),
      unacknowledged: formatNumber(queue.unacknowledged),
      pending: formatNumber(queue.pending),
      consumers: queue.consumers,
      inRate: rates.of(`in ${queue.name}`, queue.published),
      outRate: rates.of(`out ${queue.name}`, queue.acknowledged),
    })),
    topics: topics.slice(0, MAX_ROWS).map((topic) => ({
      name: topic.name,
      link: linkTo("topic", topic.name),
      partitions: topic.partitions.length,
      records: formatNumber(sum(topic, "endOffset") - sum(topic, "startOffset")),
      inRate: rates.of(`topic ${topic.name}`, sum(topic, "endOffset")),
    })),
    groups: groups.slice(0, MAX_ROWS).map(({ groupId, state, members, lag }) => (
      { name: groupId, state, members: members.length, lag: formatNumber(lag) }
    )),
  };
}

function noticeOf(query: URLSearchParams): string {
  const sent = query.get("sent");
  if (sent === "failed") return "Not all dead letters could be sent: a queue is full or gone.";
  if (sent === "0") return "Nothing was sent: the queues that they came from are gone.";
  if (!/^\d+$/.test(sent ?? "")) return "";
  return `Sent ${formatNumber(Number(sent))} dead ${sent === "1" ? "letter" : "letters"} again.`;
}

/** The lists of the management API that each view shows, with their columns. */
const LISTS: Readonly<Record<string, Record<string, string>>> = {
  exchanges: {
    Exchanges: "vhost name type durable arguments",
    Bindings: "vhost source routing_key destination_type destination arguments",
  },
  connections: {
    Connections: "name user_provided_name user vhost channels state",
    Consumers: "queue.name consumer_tag channel_details.name prefetch_count ack_required",
  },
};

async function listOf(broker: Broker, title: string, fields: string): Promise<object> {
  type Item = Record<string, unknown>;
  const paths = fields.split(" ");
  const items = await broker.manage<Item[]>("GET", title.toLowerCase());
  const rows = items.slice(0, MAX_ROWS).map((item) =>
    paths.map((path) => {
      const value = path.split(".").reduce((at, name) => (at as Item)?.[name], item as unknown);
      return cellOf(typeof value === "object" ? JSON.stringify(value) : value);
    })
  );
  const columns = paths.map((path) =>
    path.replace(/(?:_details)?\.name$/, "").replaceAll("_", " ")
  );
  return { title, columns, rows };
}

async function targetsOf(broker: Broker, hasExchanges: boolean): Promise<string[]> {
  const exchanges = await broker.manage<{ name: string }[]>("GET", "exchanges/%2F");
  const lists = {
    queue: await broker.amqp.queues(),
    exchange: hasExchanges ? exchanges : [],
    topic: await broker.kafka.topics(),
  };
  return Object.entries(lists).flatMap(([kind, list]) =>
    list.filter(({ name }) => name).slice(0, MAX_ROWS).map(({ name }) => `${kind} ${name}`)
  );
}

/** Publishes, purges or deletes, and says what happened. */
async function change(broker: Broker, sent: Record<string, string>): Promise<string> {
  const { amqp, kafka } = broker;
  const [, kind, name = ""] = /^(\w+) ([^]*)$/.exec(sent["to"] ?? "") ?? [];
  if (sent["seen"] !== undefined) {
    checkSeen(sent["seen"], await markOfArrivals(broker, kind, name), `The ${kind} ${name}`);
  }

  if (sent["do"] === "purge") return `Purged ${formatNumber(await amqp.purge(name))} from ${name}.`;
  if (sent["do"] === "delete") {
    await (kind === "topic" ? kafka.deleteTopic(name) : amqp.deleteQueue(name));
    return `Deleted the ${kind} ${name}.`;
  }
  const headers = parseTypedJson(sent["headers"] || "{}") as Record<string, string>;
  const [key = "", body] = [sent["key"], (sent["body"] ?? "").replaceAll("\r\n", "\n")];
  if (kind === "topic") {
    await using producer = kafka.producer();
    await producer.send(name, { key: key || null, value: body, headers });
    return `Sent to the topic ${name}.`;
  }
  const route = kind === "queue"
    ? { exchange: "", routingKey: name }
    : { exchange: name, routingKey: key };
  const count = await amqp.publish(route, new TextEncoder().encode(body), { headers });
  return count > 0
    ? `Sent to ${count} ${count === 1 ? "queue" : "queues"}.`
    : "No queue is bound for this message.";
}

/**
 * Decides which halves of the broker the page shows. A broker with the version of only RabbitMQ or
 * only Kafka, as an image gives it, stands in for that product. The other half appears once it is used.
 */
async function shownParts(
  { amqp, kafka }: Broker,
  { version, kafkaVersion }: BrokerSettings,
): Promise<{ queues: boolean; topics: boolean }> {
  const isRabbitMq = version !== undefined && kafkaVersion === undefined;
  const isKafka = kafkaVersion !== undefined && version === undefined;
  return {
    queues: !isKafka || (await amqp.queues()).length > 0,
    topics: !isRabbitMq || (await kafka.topics()).length > 0,
  };
}

/** The page `/broker`. */
export function brokerPage(
  running: () => Broker | undefined,
  endpoints: () => readonly Endpoint[],
  settings: BrokerSettings,
): ConsolePage {
  return {
    ...BROKER.page,
    mount(console) {
      const rates = new Rates();
      /** The form comes back with its last message, so that a similar one can follow. */
      let lastSent = { to: "" };
      const styles = [console.asset("broker.css", STYLE)];
      const scripts = [serveModule(console, "broker")];
      console.template(TEMPLATE);
      const show = async (c: Context, more: object = {}): Promise<Response> => {
        const [broker, query] = [running(), c.url.searchParams];
        if (!broker) return c.text("The broker does not run.\n", 503);
        const [amqp, kafka] = endpoints().map(({ command = "" }) => hidePasswords(command));
        const shown = await shownParts(broker, settings);
        const tabs = VIEWS.map((title) => ({ title, id: title.toLowerCase() }))
          .filter(({ id }) => shown.queues || !Object.hasOwn(LISTS, id));
        const view = tabs.find(({ id }) => id === query.get("view"))?.id ?? "overview";
        const lists = Object.entries(LISTS[view] ?? {}).map((list) => listOf(broker, ...list));
        const page = {
          ...view === "overview" && await pageOf(broker, query, rates),
          shown,
          is: { [view]: true },
          tabs: tabs.map((tab) => ({ ...tab, current: tab.id === view })),
          lists: await Promise.all(lists),
          targets: view === "publish" && await targetsOf(broker, shown.queues),
          sent: query.has("done") ? lastSent : { to: "" },
          notice: query.get("done") ?? noticeOf(query),
          tryQueue: amqp?.replace(" broker queues ", " broker produce --queue jobs hello "),
          tryTopic: kafka?.replace(" broker topics ", " broker produce --topic clicks hello "),
          ...more,
        };
        return console.render(c, page, { styles, scripts: view === "overview" ? scripts : [] });
      };
      console.get("/", (c) => show(c));
      mountLive(console, () => running() && activityOf(running()!));
      console.post("/change", async (c) => {
        const sent: Record<string, string> & { to: string } = {
          to: "",
          ...Object.fromEntries(new URLSearchParams(await c.lazyReq.text())),
        };
        try {
          const search = new URLSearchParams(c.url.searchParams);
          search.set("done", await change(running()!, sent));
          if (sent["do"] === "publish") lastSent = sent;
          return c.redirect(`${console.path}?${search}`, 303);
        } catch (error) {
          return await show(c, { sent, problem: (error as Error).message });
        }
      });
      console.post("/", async (c) => {
        const broker = running();
        if (!broker) return c.text("The broker does not run.\n", 503);
        const queue = String((await c.lazyReq.formData()).get("queue"));
        const sent = await broker.amqp.redrive(queue).catch((error) => {
          if (!isRefusal(error)) throw error;
          return "failed";
        });
        return c.redirect(`${console.path}?sent=${sent}`, 303);
      });
    },
  };
}
