// @ts-nocheck: tests need no type annotations
/** Runs the steps of `testdata/notifications.cases`, on our notifier or on Alertmanager. */
import { parse } from "@std/yaml";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { separateSteps } from "../../_internal/testing/recorded_cases.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { startProgram, writeConfig } from "../prometheus/http/_test_programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { webhookServer } from "./_test_receivers.ts";

export const EXTERNAL_URL = "http://alerts.test";
const END_SECONDS = 10, STEP_MS = 100;

const pairsOf = (labels) => Object.entries(labels).sort().map((it) => it.join("=")).join(",");

/** Sorts keys, and leaves out empty values, which Slack takes for absent ones. */
function canonical(_, value) {
  if (value === "" || value === false || value?.length === 0) return undefined;
  return value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort()) : value;
}

function summaryOf(body) {
  if (body.version !== "4") return JSON.stringify(body, canonical);
  const alerts = body.alerts.map((it) => `${it.status}(${pairsOf(it.labels)})`).join(" ");
  const common = `common(${pairsOf(body.commonLabels)}) cut=${body.truncatedAlerts}`;
  return `${body.receiver} ${body.status} ${body.groupKey} ${common} ${alerts}`;
}

/** `start(config)` gives a subject with `fetch(path, init)`, `now()` and `waitUntil(timeMs)`. */
async function play(config, steps, start) {
  await using hook = webhookServer();
  await using subject = await start(parse(config.replaceAll("HOOK", hook.url)));
  const startMs = subject.now(), events = [];
  const note = (text) => events.push(`${Math.floor((subject.now() - startMs) / 1000)} ${text}`);
  const time = (laterMs = 0) => new Date(subject.now() + laterMs).toISOString();
  const call = async (method, path, body) => {
    const headers = { "content-type": "application/json" };
    const response = await subject.fetch(`/api/v2/${path}`, { method, body, headers });
    return { status: response.status, json: await response.json().catch(() => {}) };
  };
  hook.statusOf = (path, body) => (note(`${path} ${summaryOf(body)}`), 200);
  let silenceId;
  const run = async (verb, words) => {
    const labels = Object.fromEntries(words.map((it) => it.split("=")));
    if (verb === "fire" || verb === "end") {
      const alert = { labels, ...verb === "end" && { endsAt: time() } };
      await call("POST", "alerts", JSON.stringify([alert]));
    } else if (verb === "silence") {
      const matchers = words.map((it) => /(\w+)(=~|!=|=)(.*)/.exec(it)).map((
        [, name, operator, value],
      ) => ({ name, value, isRegex: operator === "=~", isEqual: operator !== "!=" }));
      const silence = {
        matchers,
        startsAt: time(),
        endsAt: time(60_000),
        createdBy: "a",
        comment: "b",
      };
      silenceId = (await call("POST", "silences", JSON.stringify(silence))).json.silenceID;
    } else if (verb === "unsilence") await call("DELETE", `silence/${silenceId}`);
    else if (verb === "list") {
      const alerts = (await call("GET", `alerts${words[0] ?? ""}`)).json.map(({ labels, status }) =>
        `${status.state}(${
          pairsOf(labels)
        }) ${status.silencedBy.length}/${status.inhibitedBy.length}`
      );
      const silences = (await call("GET", "silences")).json.map(({ status }) => status.state);
      note(`list${words[0] ?? ""} ${alerts.sort().join(" ")} silences(${silences})`);
    } else {note(
        `${events.length + 10} ${verb} ${words[0]} ${
          (await call(verb, words[0], words[1])).status
        }`,
      );}
  };
  for (let atMs = 0; atMs < END_SECONDS * 1000; atMs += STEP_MS) {
    await subject.waitUntil(startMs + atMs);
    for (const [second, verb, ...words] of steps.map((line) => line.split(" "))) {
      if (Math.round(second * 1000) === atMs) await run(verb, words);
    }
  }
  return events.sort();
}

/** Returns the session of a case, whose subject comes from `start()`. */
export function sessionOf(start) {
  let config;
  return separateSteps(async (input) => {
    const [verb, ...lines] = input.split("\n");
    if (verb === "play") return (await play(config, lines, start)).join("\n");
    if (verb !== "configure") throw new Error(`Unknown step: ${verb}`);

    config = lines.join("\n");
    return "";
  });
}

export async function startAlertmanager(config) {
  const folder = temporaryFolder(), port = freePort();
  const program = await startProgram(
    "prometheus-alertmanager",
    [
      `--config.file=${writeConfig(folder.path, config)}`,
      `--storage.path=${folder.path}`,
      `--web.listen-address=127.0.0.1:${port}`,
      `--web.external-url=${EXTERNAL_URL}`,
      "--cluster.listen-address=",
    ],
    port,
    "/-/ready",
  );
  return {
    now: systemClock.now,
    fetch: (path, init) => fetch(program.url + path, init),
    waitUntil: (timeMs) => sleep(timeMs - systemClock.now()),
    async [Symbol.asyncDispose]() {
      await program[Symbol.asyncDispose]();
      folder[Symbol.dispose]();
    },
  };
}
