/** The endpoints about rules and targets. Without a monitor their lists are empty. */
import { respondAsAlertmanager } from "../../alerts/internal.ts";
import { badData, type Call } from "../../series/http/internal.ts";
import type { Context } from "./_context.ts";

export async function rules(call: Call, { monitor }: Context): Promise<Response> {
  const parameters = await call.parameters();
  const filter = {
    type: parameters.choice("type", ["alert", "record"]),
    ruleNames: parameters.all("rule_name[]"),
    groupNames: parameters.all("rule_group[]"),
    files: parameters.all("file[]"),
    match: parameters.matches(false),
    excludeAlerts: parameters.flag("exclude_alerts"),
  };
  // Prometheus takes an empty list for no condition.
  const given = Object.entries(filter).filter(([, one]) => !Array.isArray(one) || one.length > 0);
  return call.data(monitor?.rules(Object.fromEntries(given)) ?? { groups: [] });
}

export function alerts(call: Call, { monitor }: Context): Response {
  return call.data(monitor?.alerts() ?? { alerts: [] });
}

export function alertmanager(call: Call, { monitoring }: Context): Response | Promise<Response> {
  if (monitoring) return respondAsAlertmanager(monitoring.notifier, call);
  throw badData("this server has no configuration, and so no alerts");
}

export function alertmanagers(call: Call, { monitor }: Context): Response {
  const none = { activeAlertmanagers: [], droppedAlertmanagers: [] };
  return call.data(monitor?.alertmanagers() ?? none);
}

export async function targets(call: Call, { monitor }: Context): Promise<Response> {
  const parameters = await call.parameters();
  const filter = {
    state: parameters.choice("state", ["active", "dropped", "any"]),
    scrapePool: parameters.text("scrapePool"),
  };
  const none = { activeTargets: [], droppedTargets: [], droppedTargetCounts: {} };
  return call.data(monitor?.targets(filter) ?? none);
}

export async function targetMetadata(call: Call, { monitor }: Context): Promise<Response> {
  const parameters = await call.parameters(), limit = parameters.integer("limit") ?? -1;
  const filter = {
    matchTarget: parameters.text("match_target"),
    metric: parameters.text("metric"),
    limit: limit < 0 ? undefined : Math.min(limit, Number.MAX_SAFE_INTEGER),
  };
  return call.data(monitor?.targetMetadata(filter) ?? []);
}

export function scrapePools(call: Call, { monitor }: Context): Response {
  return call.data(monitor?.scrapePools() ?? { scrapePools: [] });
}

export function config(call: Call, { monitor }: Context): Response {
  return call.data({ yaml: monitor?.configText() ?? "" });
}
