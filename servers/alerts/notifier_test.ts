// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { copyFileSync, readdirSync, writeFileSync } from "node:fs";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { recordedCases } from "../../_internal/testing/recorded_cases.ts";
import { until } from "../../_internal/testing/until.ts";
import { Quota } from "../../web/api/internal.ts";
import { Call, Endpoint } from "../series/http/internal.ts";
import { StateFile, toLabelList } from "../series/internal.ts";
import { mailServer, webhookServer } from "./_test_receivers.ts";
import { EXTERNAL_URL, sessionOf, startAlertmanager } from "./_test_script.ts";
import { respondAsAlertmanager } from "./api.ts";
import { destinationOf, Notifier } from "./notifier.ts";
import { loadRouting, routesOf } from "./routing.ts";

const QUICK = { receiver: "a", group_by: ["alertname"], group_wait: "1s", group_interval: "10s" };

const START_MS = 1_700_000_000_000;

function start(config, file, { stateFile, startMs = START_MS, destinations = [] } = {}) {
  const clock = new ManualClock(startMs), logs = [];
  const notifier = new Notifier(clock, (it) => logs.push(it.reason), EXTERNAL_URL, file, stateFile);
  const limits = {
    maxBodyBytes: 1e6,
    pendingBytes: new Quota("", 1e9),
    longResponses: new Quota("", 9),
  };
  const isSettled = () => [...notifier.outboxes.values()].every((it) => it.waiting.size === 0);
  notifier.apply(loadRouting(config, []), destinations);
  return {
    clock,
    logs,
    notifier,
    now: () => clock.now(),
    fetch: (path, init) =>
      respondAsAlertmanager(notifier, new Call(new Request(EXTERNAL_URL + path, init), limits)),
    async waitUntil(timeMs) {
      await clock.advance(timeMs - clock.now());
      await until(isSettled);
    },
    send(labels, { isResolved = false, annotations = {}, ttlMs = 1e9 } = {}) {
      const times = { startMs: clock.now(), endMs: clock.now() + (isResolved ? 0 : ttlMs) };
      const lists = { labels: toLabelList(labels), annotations: toLabelList(annotations) };
      notifier.send([{ ...lists, ...times, isResolved, generatorUrl: "" }]);
    },
    advanceUntil: (done) => until(async () => done() || await clock.advance(1000)),
    [Symbol.asyncDispose]: () => notifier.close(),
  };
}

const withReceiver = (receiver, rest = {}) => ({
  route: QUICK,
  receivers: [{ name: "a", ...receiver }],
  ...rest,
});
const heardAt = (hook, at) =>
  hook.bodies.filter(({ path }) => path === at).map(({ body }) =>
    `${body.status} ${body.groupLabels.alertname}`
  );

recordedCases("Notifier does as Alertmanager", {
  folder: new URL("./testdata/", import.meta.url),
  startOurs: () => sessionOf(start),
  startIncumbent: () => sessionOf(startAlertmanager),
});

ifAllowed.test("A receiver that hangs, fails or refuses delays no other, and later hears everything", async () => {
  await using hook = webhookServer();
  const paths = ["/hangs", "/503", "/404", "/well"], mended = Promise.withResolvers();
  await using it = start(
    withReceiver({ webhook_configs: paths.map((path) => ({ url: hook.url + path })) }),
  );
  hook.statusOf = (path) => path === "/hangs" ? mended.promise : Number(path.slice(1)) || 200;
  it.send({ alertname: "A" });
  await it.advanceUntil(() => heardAt(hook, "/well").length === 1);
  it.send({ alertname: "A" }, { isResolved: true });
  await it.advanceUntil(() => heardAt(hook, "/well").length === 2 && it.logs.length === 2);
  assertEquals(it.logs.sort(), [
    "the webhook responded with 404",
    "the webhook responded with 503",
  ]);
  const lengths = () => it.notifier.metrics().filter(([name]) => /length/.test(name));
  // The webhook has a message before its sender has the response.
  await until(() => lengths()[3][1] === 0);
  assertEquals(lengths().map((row) => row[1]), [2, 2, 2, 0]);
  await until(() => hook.attempts >= 6);
  hook.statusOf = () => 200;
  mended.resolve(200);
  await it.advanceUntil(() => hook.bodies.length === 8);
  for (const path of paths) {
    assertEquals(heardAt(hook, path).sort(), ["firing A", "resolved A"], path);
  }
  assertEquals(heardAt(hook, "/503"), ["firing A", "resolved A"]);
});

ifAllowed.test("A message that is refused while others are taken is dropped, and holds none back", async () => {
  await using hook = webhookServer();
  await using it = start(withReceiver({ webhook_configs: [{ url: `${hook.url}/a` }] }));
  hook.statusOf = (_, body) => body.groupLabels.alertname === "Bad" ? 400 : 200;
  it.send({ alertname: "Bad" });
  await it.advanceUntil(() => hook.attempts >= 3);
  assertEquals(it.logs, ["the webhook responded with 400"]);
  it.send({ alertname: "Good" });
  await it.advanceUntil(() => it.logs.length === 2);
  assertMatch(it.logs[1], /400; 1 notifications were dropped/);
  assertEquals(heardAt(hook, "/a"), ["firing Good"]);
});

ifAllowed.test("A reload tells nothing twice, and moves alerts whose route has changed", async () => {
  await using hook = webhookServer();
  const receivers = ["a", "b"].map((name) => ({
    name,
    webhook_configs: [{ url: `${hook.url}/${name}` }],
  }));
  await using it = start({ route: QUICK, receivers });
  for (const alertname of ["Stays", "Moves"]) it.send({ alertname });
  await it.waitUntil(it.now() + 2000);
  const routes = [{ match: { alertname: "Moves" }, receiver: "b" }];
  it.notifier.apply(loadRouting({ route: { ...QUICK, routes }, receivers }, []), []);
  await it.waitUntil(it.now() + 60_000);
  it.send({ alertname: "Moves" }, { isResolved: true });
  await it.waitUntil(it.now() + 60_000);
  assertEquals(heardAt(hook, "/a"), ["firing Stays", "firing Moves"]);
  assertEquals(heardAt(hook, "/b"), ["firing Moves", "resolved Moves"]);
});

ifAllowed.test("Labels stay text in a webhook's payload, in Slack and in mail", async () => {
  await using hook = webhookServer();
  await using smtp = await mailServer();
  const line = '<!here> "a" & {"b":1}\r\nBcc: x@y\r\n.\r\né';
  const payload = {
    text: "{{ .CommonLabels.line }}",
    more: [{ labels: "{{ toJson .CommonLabels }}", urgent: true, count: 2 }],
    since: '{{ range .Alerts }}{{ date "2006-01-02" .StartsAt }}{{ .None }}{{ end }}',
  };
  const text = "<b>{{ .CommonLabels.line }}</b> {{ .CommonAnnotations.own | safeHtml }}";
  const mail = {
    smarthost: smtp.address,
    require_tls: false,
    from: "Zoë <a@b.test>",
    to: "c@d.test, E <e@f.test>",
  };
  await using it = start(withReceiver({
    webhook_configs: [{ url: `${hook.url}/own`, payload }],
    slack_configs: [{ api_url: `${hook.url}/slack`, text }],
    email_configs: [{
      ...mail,
      html: text,
      text,
      headers: { subject: "{{ .CommonLabels.line }}" },
    }],
  }));
  it.send({ alertname: "A", line }, { annotations: { own: "<i>" } });
  await it.waitUntil(it.now() + 1000);
  const bodyAt = (at) => hook.bodies.find(({ path }) => path === at).body;
  assertEquals(bodyAt("/own"), {
    text: line,
    more: [{ labels: { alertname: "A", line }, urgent: true, count: 2 }],
    since: "<error expanding template: can't evaluate field None in type struct>",
  });
  assertMatch(bodyAt("/slack").attachments[0].text, /^<b>&lt;!here&gt; "a" &amp; [^]*<\/b> <i>$/);
  const [got] = smtp.mails;
  assertEquals([got.From, got.Bcc, got.Subject], [
    mail.from,
    undefined,
    line.replaceAll("\r\n", " "),
  ]);
  assertEquals(got["text/plain"], `<b>${line}</b> <i>`);
  assertMatch(got["text/html"], /^<b>&lt;!here&gt; &#34;a&#34; &amp; [^]*<\/b> <i>$/);
  assertEquals(smtp.commands.slice(1, 4), [
    "MAIL FROM:<a@b.test>",
    "RCPT TO:<c@d.test>",
    "RCPT TO:<e@f.test>",
  ]);
});

ifAllowed.test("Templates compute with values as they are, and escape them when they print", async () => {
  const expected = {
    '{{ if eq .Labels.team "R&D" }}ours{{ end }}': "ours",
    "{{ .Annotations.cmp | urlquery }}": "a+%3E+b",
    '{{ .Annotations.cmp | reReplaceAll ">" "above" }}': "a above b",
    "{{ .Annotations.cmp | toUpper }}": "A &gt; B",
    "{{ .Annotations.cmp | len }}": "5",
    '{{ .Annotations.cmp | printf "%.3s" }}': "a &gt;",
    "{{ .Annotations.cmp | html }}": "a &gt; b",
    '{{ .Annotations.cmp | reReplaceAll ">" "&gt;" }}': "a &gt; b",
    '{{ $link := printf "<https://a.test|%s>" .Labels.team }}{{ $link }}':
      "<https://a.test|R&amp;D>",
    '{{ .Labels.Values | join " <b> " }}': "A <b> R&amp;D",
    '{{ index .Labels "team" }} {{ .Labels }}': "R&amp;D map[alertname:A team:R&amp;D]",
    '{{ "<!here>" }} {{ .Annotations.who | safeHtml }}': "<!here> <@U123>",
    "{{ .Annotations.who }} {{ slice .Annotations.who 0 2 }}": "&lt;@U123&gt; &lt;@",
    '{{ toJson . | match "@U123" }} {{ toJson .Annotations }}':
      'true {"cmp":"a \\u003e b","who":"\\u003c@U123\\u003e"}',
  };
  const fields = Object.keys(expected).map((source) => ({
    title: "t",
    value: `{{ range .Alerts }}${source}{{ end }}`,
  }));
  await using hook = webhookServer();
  await using it = start(withReceiver({ slack_configs: [{ api_url: hook.url, fields }] }));

  it.send({ alertname: "A", team: "R&D" }, { annotations: { cmp: "a > b", who: "<@U123>" } });
  await it.waitUntil(it.now() + 1000);

  const sent = hook.bodies[0].body.attachments[0].fields;
  assertEquals(sent.map(({ value }) => value), Object.values(expected));
  assertMatch(it.logs[0], /mention .* was sent as text/);
});

ifAllowed.test("Each failed attempt counts its alerts in `prometheus_notifications_errors_total`", async () => {
  await using hook = webhookServer();
  await using it = start(withReceiver({ webhook_configs: [{ url: hook.url }] }));
  hook.statusOf = () => hook.bodies.length === 0 && it.logs.length === 0 ? 503 : 200;

  it.send({ alertname: "A", n: "1" });
  it.send({ alertname: "A", n: "2" });
  const valueOf = (name) =>
    it.notifier.metrics().find((row) => row[0] === `prometheus_notifications_${name}`)[1];
  await it.advanceUntil(() => valueOf("sent_total") > 0);

  assertEquals([valueOf("errors_total"), valueOf("sent_total")], [2, 2]);
});

ifAllowed.test("Mail goes by STARTTLS or TLS with a login, and not to a server that is not trusted", async () => {
  const { ca, ...certificate } = makeCertificates();
  const login = ["tls AUTH LOGIN", "tls YWRh", "tls aHVzaA=="];
  const cases = [
    [{ certificate }, { ca }, [
      "EHLO me",
      "STARTTLS",
      "tls EHLO me",
      "tls AUTH PLAIN AGFkYQBodXNo",
    ]],
    [{ certificate, implicit: true, auth: "LOGIN" }, { ca }, ["tls EHLO me", ...login]],
    [{ certificate }, {}, ["EHLO me", "STARTTLS"], /certificate/i],
    [{}, { ca }, ["EHLO me", "STARTTLS"], /502 not here/],
  ];
  for (const [options, smtp_tls_config, commands, failure] of cases) {
    await using smtp = await mailServer(options);
    const global = {
      smtp_smarthost: smtp.address,
      smtp_from: "a@b.test",
      smtp_hello: "me",
      smtp_tls_config,
      smtp_auth_username: "ada",
      smtp_auth_password: "hush",
    };
    const email_configs = [{ to: "c@d.test", force_implicit_tls: options.implicit }];
    await using it = start(withReceiver({ email_configs }, { global }));
    it.send({ alertname: "A", host: "b" }, { annotations: { summary: "It is down" } });
    await it.clock.advance(1000);
    await until(() => smtp.mails.length + it.logs.length > 0);
    assertEquals(smtp.commands.slice(0, 4), commands);
    if (failure) assertMatch(it.logs[0], failure);
    else {
      assertEquals(smtp.mails[0].Subject, "[FIRING:1] A, b");
      assertStringIncludes(smtp.mails[0]["text/plain"], "  summary: It is down\n");
    }
  }
});

ifAllowed.test("Silences open from version 1 of their file, can be changed, and outlive a restart", async () => {
  using folder = temporaryFolder();
  const file = new StateFile(new RealFileSystem(), folder.path, "silences.json");
  const matchers = [{ name: "a", value: "b", isRegex: false, isEqual: true }];
  const old = {
    id: "x",
    matchers,
    startsAt: "2020-01-01T00:00:00.000Z",
    endsAt: "2200-01-01T00:00:00.000Z",
    createdBy: "ada",
    comment: "",
  };
  Deno.writeTextFileSync(
    `${folder.path}/silences.json`,
    JSON.stringify({ version: 1, state: [old] }),
  );
  {
    await using it = start(withReceiver({}), file);
    assertEquals(it.notifier.muting()(["a", "b"]).silencedBy, ["x"]);
    const body = JSON.stringify({ ...old, startsAt: "2100-01-01T00:00:00Z" });
    assertEquals(await (await it.fetch("/api/v2/silences", { method: "POST", body })).json(), {
      silenceID: "x",
    });
  }
  await using it = start(withReceiver({}), file);
  const list = async (query) => await (await it.fetch(`/api/v2/silences?${query}`)).json();
  assertEquals((await list("filter=a=b")).map(({ status }) => status.state), ["pending"]);
  assertEquals([await list("filter=a=c"), it.notifier.muting()(["a", "b"]).silencedBy], [[], []]);
  Deno.writeTextFileSync(`${folder.path}/silences.json`, "{");
  assertThrows(() => file.read(), Error, "silences.json");
});

const stateIn = ({ path }, name = "notifications.json") =>
  new StateFile(new RealFileSystem(), path, name);

ifAllowed.test("A damaged file of silences or notifications is set aside, and alerts go on", async () => {
  for (const text of ["{", '{"version":1,"state":[{}]}', '{"version":1}', ""]) {
    using folder = temporaryFolder();
    await using hook = webhookServer();
    for (const name of ["silences", "notifications"]) {
      writeFileSync(`${folder.path}/${name}.json`, text);
    }
    const config = withReceiver({ webhook_configs: [{ url: `${hook.url}/a` }] });
    await using it = start(config, stateIn(folder, "silences.json"), {
      stateFile: stateIn(folder),
    });
    assertEquals(readdirSync(folder.path).sort(), [
      "notifications.json.damaged",
      "silences.json.damaged",
    ]);
    assertEquals(it.logs.length, 2);
    it.send({ alertname: "A" });
    await it.advanceUntil(() => hook.bodies.length === 1);
  }
});

ifAllowed.test("After a crash, what was told is not repeated, and what was not is told", async () => {
  using before = temporaryFolder();
  using after = temporaryFolder();
  await using hook = webhookServer();
  const config = withReceiver({
    webhook_configs: ["/up", "/down"].map((path) => ({ url: hook.url + path })),
  });
  const destinations = [
    destinationOf({ url: () => new URL(`${hook.url}/plain`), endpoint: new Endpoint() }, 1e9),
  ];
  const ttlMs = 20_000;
  hook.statusOf = (path) => path === "/down" ? 503 : 200;
  {
    await using it = start(config, undefined, { stateFile: stateIn(before), destinations });
    it.send({ alertname: "Lasts" }, { ttlMs });
    it.send({ alertname: "Ends" }, { ttlMs });
    await it.clock.advance(1_000);
    await until(() =>
      [...it.notifier.outboxes.values()].map(({ waiting }) => waiting.size).join() === "0,0,2"
    );
    const body = JSON.stringify([{ labels: { alertname: "Waits" } }]);
    await it.fetch("/api/v2/alerts", { method: "POST", body });
    copyFileSync(`${before.path}/notifications.json`, `${after.path}/notifications.json`);
  }

  hook.bodies.length = 0;
  hook.statusOf = () => 200;
  const startMs = START_MS + 3_600_000;
  await using it = start(config, undefined, { stateFile: stateIn(after), destinations, startMs });
  for (let second = 1; second <= 40; second++) {
    await it.waitUntil(startMs + 1_000 * second);
    if (second % 10 === 5) it.send({ alertname: "Lasts" }, { ttlMs });
  }
  assertEquals(heardAt(hook, "/up"), ["firing Waits", "resolved Ends"]);
  assertEquals(heardAt(hook, "/down"), [
    "firing Lasts",
    "firing Ends",
    "firing Waits",
    "resolved Ends",
  ]);
  const plain = hook.bodies.filter(({ path }) => path === "/plain");
  assertEquals(plain.map(({ body }) => `${body.status} ${body.commonLabels.alertname}`), [
    "resolved Ends",
  ]);
});

ifAllowed.test("The API has the groups, the receivers, and the configuration without its secrets", async () => {
  await using hook = webhookServer();
  await using it = start({
    global: { smtp_auth_password: "hush", pagerduty_url: `${hook.url}/hush` },
    route: { ...QUICK, routes: [{ match: { url: "b" }, receiver: "b" }] },
    receivers: [
      {
        name: "a",
        webhook_configs: [{ url: `${hook.url}/hush`, http_config: { bearer_token: "hush" } }],
      },
      { name: "b", pagerduty_configs: [{ routing_key: "hush" }] },
    ],
  });
  it.send({ alertname: "A" });
  it.send({ alertname: "B", url: "b" });
  const get = async (path) => await (await it.fetch(`/api/v2/${path}`)).json();
  assertEquals((await get("alerts?receiver=b|c")).map(({ labels }) => labels.alertname), ["B"]);
  const groups = await get("alerts/groups");
  assertEquals(
    groups.map(({ labels, receiver, alerts }) => [labels.alertname, receiver.name, alerts.length]),
    [["A", "a", 1], ["B", "b", 1]],
  );
  assertEquals(await get("receivers"), [{ name: "a" }, { name: "b" }]);
  const { original } = (await get("status")).config;
  assertStringIncludes(original, "url: b");
  assertEquals(original.includes("hush"), false);
});

ifAllowed.test("A `service_key` goes to version 1 of PagerDuty's API", async () => {
  await using hook = webhookServer();
  const pagerduty_configs = [{
    service_key: "k{{ .GroupLabels.alertname }}",
    description: "x".repeat(2_000),
  }];
  await using it = start(
    withReceiver({ pagerduty_configs }, { global: { pagerduty_url: `${hook.url}/v2/enqueue` } }),
  );
  it.send({ alertname: "A" });
  await it.advanceUntil(() => hook.bodies.length === 1);
  const [{ path, body }] = hook.bodies;
  assertEquals(
    [path, body.service_key, body.event_type, body.description.length, body.details.num_firing],
    ["/generic/2010-04-15/create_event.json", "kA", "trigger", 1_024, "1"],
  );
});

Deno.test("Time intervals include their first and last days, and not their end_time", () => {
  const cases = [
    [
      { times: [{ start_time: "09:00", end_time: "17:00" }], location: "Europe/Berlin" },
      "07-01T07:00 01-01T15:59",
      "07-01T06:59 01-01T16:00",
    ],
    [{ weekdays: ["monday:friday"] }, "01-01T00:00 01-05T23:59", "01-06T00:00 01-07T23:59"],
    [
      { days_of_month: ["-2:-1"], months: ["february"] },
      "02-28T00:00 02-29T23:59",
      "02-27T23:59 03-31T00:00",
    ],
  ];
  for (const [interval, inside, outside] of cases) {
    const route = { ...QUICK, routes: [{ mute_time_intervals: ["t"] }] };
    const time_intervals = [{ name: "t", time_intervals: [interval] }];
    const [{ isMuted }] = routesOf(
      loadRouting(withReceiver({}, { route, time_intervals }), []).root,
      [],
    );
    const all = `${inside} ${outside}`.split(" ").map((it) => isMuted(Date.parse(`2024-${it}Z`)));
    assertEquals(all, [true, true, false, false], JSON.stringify(interval));
  }
});

Deno.test("loadRouting() refuses a wrong file, names the place, and shows no secret", () => {
  const routed = (route) => withReceiver({}, { route: { ...QUICK, routes: [route] } });
  const timed = (interval) =>
    withReceiver({}, { time_intervals: [{ name: "t", time_intervals: [interval] }] });
  const cases = [
    [{ receivers: [] }, "route.receiver: a value is required"],
    [routed({ receiver: "b" }), 'route.routes[0].receiver: "b" is not defined'],
    [routed({ matchers: ["a"] }), "is not a matcher"],
    [routed({ group_interval: "0s" }), "cannot be zero"],
    [routed({ mute_time_intervals: ["t"] }), '"t" is not defined'],
    [timed({ weekdays: ["friday:monday"] }), "is not a valid range"],
    [timed({ location: "Mars" }), "expected a time zone"],
    [timed({ times: [{ start_time: "17:00", end_time: "09:00" }] }), "the earlier one first"],
    [{ route: QUICK, receivers: [{ name: "a" }, { name: "a" }] }, '"a" is repeated'],
    [
      withReceiver({ opsgenie_configs: [{ api_key: "hush" }] }),
      '"opsgenie_configs" is not supported',
    ],
    [
      withReceiver({ webhook_configs: [{ url: "hush" }] }),
      "webhook_configs[0].url: expected an HTTP URL",
    ],
    [withReceiver({ slack_configs: [{}] }), "api_url: a value is required"],
    [
      withReceiver({ slack_configs: [{ api_url: "http://a.test/hush", text: "{{ no }}" }] }),
      '"no" not defined',
    ],
    [withReceiver({ email_configs: [{ smarthost: "a" }] }), "expected host:port"],
  ];
  for (const [config, reason] of cases) {
    assertEquals(
      assertThrows(() => loadRouting(config, []), Error, reason).message.includes("hush"),
      false,
    );
  }
});
