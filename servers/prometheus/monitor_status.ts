/** The state of a monitor, in the shapes of Prometheus' API. Times are RFC 3339, durations seconds. */

/** A target that is being scraped. */
export interface ActiveTarget {
  /** Its labels before relabelling. */
  readonly discoveredLabels: Record<string, string>;
  /** The labels that its series get. */
  readonly labels: Record<string, string>;
  /** The name of its job. */
  readonly scrapePool: string;
  /** The URL that is scraped. */
  readonly scrapeUrl: string;
  /** The same URL. */
  readonly globalUrl: string;
  /** The reason why the last scrape failed or some of its samples were refused; otherwise empty. */
  readonly lastError: string;
  /** The time of the last scrape. */
  readonly lastScrape: string;
  /** Its duration. */
  readonly lastScrapeDuration: number;
  /** Its result; `unknown` before the first. */
  readonly health: "unknown" | "up" | "down";
  /** The time between scrapes, such as `15s`. */
  readonly scrapeInterval: string;
  /** The limit on a scrape's duration. */
  readonly scrapeTimeout: string;
}

/** The result of {@linkcode Monitor.targets}. */
export interface TargetsStatus {
  /** The targets that are being scraped. */
  readonly activeTargets: ActiveTarget[];
  /** The targets that relabelling has dropped, up to `keep_dropped_targets` for each job. */
  readonly droppedTargets: { discoveredLabels: Record<string, string>; scrapePool: string }[];
  /** The number of dropped targets of each job. */
  readonly droppedTargetCounts: Record<string, number>;
}

/** Options of {@linkcode Monitor.targets}. */
export interface TargetFilter {
  /** The kind of targets to list. Default: `any`. */
  state?: "active" | "dropped" | "any" | undefined;
  /** The only job to list. */
  scrapePool?: string | undefined;
}

/** A target's description of a metric. */
export interface TargetMetadata {
  /** The target's labels. */
  readonly target: Record<string, string>;
  /** The metric, unless the filter names it. */
  readonly metric?: string;
  /** Its type, such as `counter`. */
  readonly type: string;
  /** Its description. */
  readonly help: string;
  /** Its unit. */
  readonly unit: string;
}

/** Options of {@linkcode Monitor.targetMetadata}. */
export interface TargetMetadataFilter {
  /** A selector for the labels of targets. */
  matchTarget?: string | undefined;
  /** The only metric to list. */
  metric?: string | undefined;
  /** The most entries. */
  limit?: number | undefined;
}

/** An alert that is pending or firing. */
export interface ActiveAlert {
  /** Its labels, with `alertname`. */
  readonly labels: Record<string, string>;
  /** Its annotations, expanded. */
  readonly annotations: Record<string, string>;
  /** It is `pending` until its condition has held for the rule's `for`. */
  readonly state: "pending" | "firing";
  /** The time since which its condition holds. */
  readonly activeAt: string;
  /** The time since which only `keep_firing_for` keeps it firing. */
  readonly keepFiringSince?: string;
  /** The last value of the rule's query, as text. */
  readonly value: string;
}

/** The fields that both kinds of rules have. */
export interface CommonRuleStatus {
  /** The name of the recorded metric or of the alert. */
  readonly name: string;
  /** The query. */
  readonly query: string;
  /** The labels that the rule adds. */
  readonly labels: Record<string, string>;
  /** The result of the last evaluation; `unknown` before the first. */
  readonly health: "unknown" | "ok" | "err";
  /** The reason for `err`. */
  readonly lastError?: string;
  /** The duration of the last evaluation. */
  readonly evaluationTime: number;
  /** Its time. */
  readonly lastEvaluation: string;
}

/** A recording rule. */
export interface RecordingRuleStatus extends CommonRuleStatus {
  /** The kind of rule. */
  readonly type: "recording";
}

/** An alerting rule. */
export interface AlertingRuleStatus extends CommonRuleStatus {
  /** The kind of rule. */
  readonly type: "alerting";
  /** The most urgent state among its alerts. */
  readonly state: "inactive" | "pending" | "firing";
  /** The rule's `for`. */
  readonly duration: number;
  /** The rule's `keep_firing_for`. */
  readonly keepFiringFor: number;
  /** The templates of its annotations. */
  readonly annotations: Record<string, string>;
  /** Its alerts. */
  readonly alerts: ActiveAlert[];
}

/** A group of rules. */
export interface RuleGroupStatus {
  /** Its name. */
  readonly name: string;
  /** The file that defines it. */
  readonly file: string;
  /** Its rules, in the order of evaluation. */
  readonly rules: (RecordingRuleStatus | AlertingRuleStatus)[];
  /** The time between evaluations. */
  readonly interval: number;
  /** The most series or alerts of one rule; 0 for any number. */
  readonly limit: number;
  /** The duration of the last evaluation. */
  readonly evaluationTime: number;
  /** Its time. */
  readonly lastEvaluation: string;
}

/** Options of {@linkcode Monitor.rules}. An empty list does not filter. */
export interface RuleFilter {
  /** The only kind of rules to list. */
  type?: "alert" | "record" | undefined;
  /** The names of the rules to list. */
  ruleNames?: readonly string[] | undefined;
  /** The names of the groups to list. */
  groupNames?: readonly string[] | undefined;
  /** The files to list. */
  files?: readonly string[] | undefined;
  /** Selectors, of which a rule's own labels must match one. */
  match?: readonly string[] | undefined;
  /** Leaves the lists of alerts empty. */
  excludeAlerts?: boolean | undefined;
}

/** The result of {@linkcode Monitor.alertmanagers}. */
export interface AlertmanagersStatus {
  /** The Alertmanagers that receive alerts. */
  readonly activeAlertmanagers: { url: string }[];
  /** Those that relabelling has dropped. */
  readonly droppedAlertmanagers: { url: string }[];
}
