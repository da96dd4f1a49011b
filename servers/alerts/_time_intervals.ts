/** The `time_intervals` of an `alertmanager.yml`, in which a route is muted or active. */
import type { Settings } from "../common/yaml/settings.ts";
import { quote } from "../../_internal/go_text.ts";
import { daysInMonth, findTimeZone } from "../../_internal/time_zone.ts";

export type TimeInterval = (timeMs: number) => boolean;
/** Its date has the digits of the local time in UTC. */
type Test = (local: Date) => boolean;

const DAYS = "sunday monday tuesday wednesday thursday friday saturday".split(" ");
const MONTHS =
  "- january february march april may june july august september october november december";
/** For each key: the names of its values, their bounds, and the value of a local time. */
const UNITS: Record<string, [names: string[], min: number, max: number, (date: Date) => number]> = {
  weekdays: [DAYS, 0, 6, (date) => date.getUTCDay()],
  days_of_month: [[], -31, 31, (date) => date.getUTCDate()],
  months: [MONTHS.split(" "), 1, 12, (date) => date.getUTCMonth() + 1],
  years: [[], 1, 9_999, (date) => date.getUTCFullYear()],
};

function readRanges(settings: Settings, key: string): Test[] {
  const [names, min, max, valueOf] = UNITS[key]!;
  return settings.texts(key).map((text) => {
    const [first = NaN, last = first] = text.toLowerCase().split(":")
      .map((it) => names.includes(it) ? names.indexOf(it) : Number(it || NaN));
    if (!(first >= min && last <= max && (first <= last || (last < 0 && min < 0)))) {
      settings.fail(key, `${quote(text)} is not a valid range`);
    }
    return (local) => {
      const days = daysInMonth(local.getUTCFullYear(), local.getUTCMonth() + 1);
      const place = (bound: number) => bound < 0 ? days + bound + 1 : bound;
      return valueOf(local) >= place(first) && valueOf(local) <= place(last);
    };
  });
}

function readTimes(settings: Settings): Test {
  const start = settings.text("start_time"), end = settings.text("end_time");
  const isTime = (text: string) => /^(?:[01]\d|2[0-3]):[0-5]\d$|^24:00$/.test(text);
  if (!isTime(start) || !isTime(end) || start >= end) {
    settings.fail("", "expected two times such as 09:00 and 17:00, the earlier one first");
  }
  return (local) => {
    const time = local.toISOString().slice(11, 16);
    return time >= start && time < end;
  };
}

function readInterval(settings: Settings): TimeInterval {
  const find = (it: string) =>
    findTimeZone(it === "Local" ? Intl.DateTimeFormat().resolvedOptions().timeZone : it);
  const zone = settings.value("location", findTimeZone("UTC")!, "a time zone", find);
  const lists = Object.keys(UNITS).map((key) => readRanges(settings, key));
  lists.push(settings.children("times", ["start_time", "end_time"]).map(readTimes));
  return (timeMs) => {
    const local = new Date(timeMs + zone.offsetAt(timeMs));
    return lists.every((tests) => tests.length === 0 || tests.some((test) => test(local)));
  };
}

/** Reads the named intervals, each of which holds when one of its parts does. */
export function readTimeIntervals(root: Settings): Map<string, TimeInterval[]> {
  const keys = ["times", "location", ...Object.keys(UNITS)];
  const all = ["time_intervals", "mute_time_intervals"]
    .flatMap((key) => root.children(key, ["name", "time_intervals"]));
  return new Map(
    all.map((it) => [it.text("name"), it.children("time_intervals", keys).map(readInterval)]),
  );
}
