/** Saved dashboards: files in Grafana's JSON model, so that they move in and out as they are. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "@std/path";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { decodeText, TextEncodingError } from "../../../_internal/decode_text.ts";
import type { TimeSeries } from "../../../servers/prometheus/mod.ts";
import { findDashboard, type Panel, panelListsOf, readDashboard } from "./_grafana.ts";
import { ALL, type Choice, chooseValues, interpolate, type Period } from "./_variables.ts";

type Json = ReturnType<typeof findDashboard>;

/** The schema of the dashboards that are made here: that of Grafana 10.4. */
const SCHEMA_VERSION = 39;
const MAX_REPEATS = 50;
const MAX_PANELS = 2_000;
const MAX_ID_LENGTH = 60;
const ID = /^[\p{L}\p{N}_-]+$/u;

/** The dashboards in a folder. Each method throws a `SyntaxError` for a file that is not one. */
export class Dashboards {
  constructor(readonly folder: string) {}

  #path(id: string): string {
    return join(this.folder, `${id}.json`);
  }

  #save(id: string, json: Json): string {
    mkdirSync(this.folder, { recursive: true });
    replaceContents(this.#path(id), JSON.stringify(json, undefined, 2));
    return id;
  }

  /** Makes a file name from a title, which no other dashboard has. */
  #newId(title: string): string {
    const words = title.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
    const base = [...words.join("-")].slice(0, MAX_ID_LENGTH).join("") || "dashboard";
    for (let number = 1;; number++) {
      const id = number === 1 ? base : `${base}-${number}`;
      if (!existsSync(this.#path(id))) return id;
    }
  }

  list(): { id: string; title: string }[] {
    const names = existsSync(this.folder) ? readdirSync(this.folder).sort() : [];
    const ids = names.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -5));
    return ids.filter((id) => ID.test(id)).map((id) => {
      try {
        return { id, title: readDashboard(this.get(id)!).title };
      } catch {
        // Its own page says what is wrong with it.
        return { id, title: id };
      }
    });
  }

  get(id: string): Json | undefined {
    if (!ID.test(id) || !existsSync(this.#path(id))) return undefined;
    return parseDashboard(readFileSync(this.#path(id)), `${id}.json`);
  }

  /** Stores a file as a new dashboard, and returns its ID. */
  import(bytes: Uint8Array, name: string): string {
    const json = parseDashboard(bytes, name);
    return this.#save(this.#newId(readDashboard(json).title), json);
  }

  /** Adds a graph to the dashboard with this title, which is made if there is none. Returns its ID. */
  addGraph(dashboard: string, title: string, expr: string, unit: string): string {
    const id = this.list().find(({ title }) => title === dashboard)?.id ?? this.#newId(dashboard);
    const json = this.get(id) ??
      { schemaVersion: SCHEMA_VERSION, title: dashboard, time: { from: "now-1h", to: "now" } };
    const boxes = readDashboard(json).rows.flatMap(({ panels }) => panels.map(({ box }) => box));
    const bottom = Math.max(0, ...boxes.map(({ y, h }) => y + h).filter(Number.isFinite));
    const last = boxes.at(-1);
    const place = last?.x === 0 && last.w <= 12 ? { x: 12, y: last.y } : { x: 0, y: bottom };
    const panel = {
      type: "timeseries",
      title,
      gridPos: { ...place, w: 12, h: 8 },
      fieldConfig: { defaults: { unit }, overrides: [] },
      targets: [{ refId: "A", expr }],
    };
    return this.#save(id, { ...json, panels: [...[json["panels"] ?? []].flat(), panel] });
  }

  removePanel(id: string, index: number): void {
    const json = this.get(id);
    if (json === undefined) return;
    const lists = panelListsOf(json);
    const panel = lists.flat()[index];
    const list = lists.find((list) => list.includes(panel));
    list?.splice(list.indexOf(panel), 1);
    this.#save(id, json);
  }

  remove(id: string): void {
    if (ID.test(id)) rmSync(this.#path(id), { force: true });
  }
}

function parseDashboard(bytes: Uint8Array, name: string): Json {
  try {
    const json = findDashboard(JSON.parse(decodeText(bytes, name)));
    if (panelListsOf(json).flat().length <= MAX_PANELS) return json;
    throw new Error(`it has more than ${MAX_PANELS} panels`);
  } catch (cause) {
    if (cause instanceof TextEncodingError) throw new SyntaxError(cause.message, { cause });
    throw new SyntaxError(`Cannot read ${name}: ${messageOf(cause)}`, { cause });
  }
}

/** Returns the variables once for each value of the one that a row or a panel repeats for. */
function repeatFor(name: string, choices: readonly Choice[]): (readonly Choice[])[] {
  const choice = choices.findLast((choice) => choice.name === name);
  if (choice === undefined) return [choices];
  return choice.values.slice(0, MAX_REPEATS)
    .map((value) => [...choices, { ...choice, chosen: [value], values: [value] }]);
}

function describePanel(panel: Panel, choices: readonly Choice[]): object {
  const queries = panel.queries.map((query) => ({
    ...query,
    expr: interpolate(query.expr, choices),
    legend: interpolate(query.legend, choices, "text"),
  }));
  const { kind, look } = panel;
  // Copies cannot all stand in the same column.
  const box = panel.repeat ? { ...panel.box, x: -1 } : panel.box;
  const title = interpolate(panel.title, choices, "text");
  return { ...panel, title, script: JSON.stringify({ kind, box, queries, look }) };
}

/** Returns the data of a dashboard's page. */
export async function describeDashboard(
  db: TimeSeries,
  json: Json,
  search: URLSearchParams,
  periodOf: (fallback: string) => Period,
): Promise<object> {
  const dashboard = readDashboard(json);
  const choices = await chooseValues(db, dashboard.variables, search, periodOf(dashboard.range));
  return {
    ...dashboard,
    problems: choices.map(({ problem }) => problem).filter(Boolean),
    variables: choices.filter(({ isHidden }) => !isHidden).map((choice) => ({
      ...choice,
      isText: choice.type === "textbox",
      text: choice.chosen.includes(ALL) ? "All" : choice.chosen.join(", "),
      options: choice.options.map((value) => (
        { value, text: value === ALL ? "All" : value, isChosen: choice.chosen.includes(value) }
      )),
    })),
    rows: dashboard.rows.flatMap((row) =>
      repeatFor(row.repeat, choices).map((ofRow) => ({
        ...row,
        title: interpolate(row.title, ofRow, "text"),
        panels: row.panels.flatMap((panel) =>
          repeatFor(panel.repeat, ofRow).map((own) => describePanel(panel, own))
        ),
      }))
    ),
  };
}
