/** The key `alerting`: the Alertmanagers and webhooks that get alerts as they come. */
import type { Keys, Settings } from "../../common/yaml/settings.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { type Destination, destinationOf, type Notice } from "../../alerts/internal.ts";
import { Endpoint, ENDPOINT_KEYS, readUrl, urlOf } from "../../series/http/internal.ts";
import { getLabel, type LabelList, readRelabeller } from "../../series/internal.ts";
import { withTargetLabels } from "../scrape/series_labels.ts";
import { ADDRESS, Discovery, DISCOVERY_KEYS } from "../scrape/discovery.ts";

export type Alerting = ReturnType<typeof readAlerting>;

const COMMON_KEYS: Keys = ["timeout", "alert_relabel_configs", ...ENDPOINT_KEYS];
const ALERTMANAGER_KEYS: Keys = [
  "scheme",
  "path_prefix",
  "api_version",
  "relabel_configs",
  { unsupported: "sigv4" },
  ...DISCOVERY_KEYS,
  ...COMMON_KEYS,
];
const WEBHOOK_KEYS: Keys = ["url", "send_resolved", "repeat_interval", ...COMMON_KEYS];

function readSelect(settings: Settings, externalLabels: LabelList = []) {
  const relabel = readRelabeller(settings, "alert_relabel_configs");
  return (notices: readonly Notice[]) =>
    notices.flatMap((notice) => {
      const labels = relabel(withTargetLabels(notice.labels, externalLabels, true));
      return labels?.length ? [{ ...notice, labels }] : [];
    });
}

function readDestination(settings: Settings, repeatMs?: number): (url: URL) => Destination {
  const post = { endpoint: new Endpoint(settings), timeoutMs: settings.durationMs("timeout") };
  const own = { select: readSelect(settings), sendsResolved: settings.flag("send_resolved", true) };
  return (url) => ({ ...destinationOf({ ...post, url: () => url }, repeatMs), ...own });
}

function readAlertmanagers(settings: Settings) {
  const scheme = settings.choice("scheme", ["http", "https"]), discovery = new Discovery(settings);
  const version = settings.choice("api_version", ["v2"]), at = readDestination(settings);
  const path = `/${settings.text("path_prefix", "")}/api/${version}/alerts`.replace(/\/+/g, "/");
  const relabel = readRelabeller(settings, "relabel_configs");
  const locate = (labels: LabelList) => {
    const given = withTargetLabels(labels, ["__alerts_path__", path, "__scheme__", scheme], true);
    const kept = relabel(given), label = (name: string) => getLabel(kept ?? given, name);
    const url = urlOf(label("__scheme__"), label(ADDRESS), label("__alerts_path__"));
    return { ...at(url), isDropped: !kept };
  };
  settings.attempt("static_configs", () => discovery.staticTargets.forEach(locate));
  /** Those that discovery knows now, each once. */
  const find = (report: (reason: string) => void) => {
    const all = discovery.targets().flatMap((labels) => {
      try {
        return [locate(labels)];
      } catch (error) {
        report(messageOf(error));
        return [];
      }
    });
    return [...new Map(all.map((it) => [it.id + it.isDropped, it])).values()];
  };
  return { discovery, find };
}

export function readAlerting(root: Settings, externalLabels: LabelList) {
  const settings = root.child("alerting", ["alert_relabel_configs", "alertmanagers", "webhooks"]);
  return {
    select: readSelect(settings, externalLabels),
    alertmanagers: settings.children("alertmanagers", ALERTMANAGER_KEYS).map(readAlertmanagers),
    webhooks: settings.children("webhooks", WEBHOOK_KEYS).map((it) =>
      readDestination(it, it.durationMs("repeat_interval") || 4 * 3_600_000)(readUrl(it, "url")())
    ),
  };
}
