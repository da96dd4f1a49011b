/** https://prometheus.io/docs/prometheus/latest/configuration/configuration/#relabel_config */
import { createHash } from "node:crypto";
import type { Keys, Settings } from "../common/yaml/settings.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { Re2 } from "../../parser/regexp/mod.ts";
import { getLabel, type LabelList, setLabel } from "./labels.ts";

/** Returns the new labels, or nothing to drop their owner. */
export type Relabeller = (labels: LabelList) => LabelList | undefined;

const KEYS: Keys = [
  "source_labels",
  "separator",
  "target_label",
  "regex",
  "modulus",
  "replacement",
  "action",
];
const ACTIONS = [
  "replace",
  "keep",
  "drop",
  "keepequal",
  "dropequal",
  "hashmod",
  "labelmap",
  "labeldrop",
  "labelkeep",
  "lowercase",
  "uppercase",
] as const;

/** The pattern, anchored at both ends. */
function patternOf(settings: Settings): Re2 {
  const source = settings.text("regex", "(.*)");
  try {
    // By itself first: `a)(b` would be well formed inside a group.
    return new Re2(`^(?s:${new Re2(source).source})$`);
  } catch (error) {
    settings.fail("regex", messageOf(error));
  }
}

function stepOf(settings: Settings): Relabeller {
  const action = settings.choice("action", ACTIONS), pattern = patternOf(settings);
  const sources = settings.texts("source_labels"), separator = settings.text("separator", ";");
  const replacement = settings.text("replacement", "$1");
  const valueOf = (labels: LabelList) =>
    sources.map((name) => getLabel(labels, name)).join(separator);
  if (action === "keep" || action === "drop") {
    return (labels) => pattern.test(valueOf(labels)) === (action === "keep") ? labels : undefined;
  }
  if (action === "labelmap") {
    return (labels) => {
      let mapped = labels;
      for (let i = 0; i < labels.length; i += 2) {
        const name = pattern.test(labels[i]!) ? pattern.replaceAll(labels[i]!, replacement) : "";
        if (name !== "") mapped = setLabel(mapped, name, labels[i + 1]!);
      }
      return mapped;
    };
  }
  if (action === "labeldrop" || action === "labelkeep") {
    if (sources.length > 0 || settings.has("target_label")) {
      settings.fail("", `the action ${action} takes only a regex`);
    }
    return (labels) =>
      labels.filter((_, i) => pattern.test(labels[i & ~1]!) === (action === "labelkeep"));
  }
  const target = settings.text("target_label");
  switch (action) {
    case "keepequal":
    case "dropequal":
      if (settings.text("regex", "(.*)") !== "(.*)") settings.fail("regex", `${action} takes none`);
      return (labels) =>
        (getLabel(labels, target) === valueOf(labels)) === (action === "keepequal")
          ? labels
          : undefined;
    case "lowercase":
      return (labels) => setLabel(labels, target, valueOf(labels).toLowerCase());
    case "uppercase":
      return (labels) => setLabel(labels, target, valueOf(labels).toUpperCase());
    case "hashmod": {
      const modulus = BigInt(settings.count("modulus") || settings.fail("modulus", "cannot be 0"));
      return (labels) => {
        const hash = createHash("md5").update(valueOf(labels)).digest().readBigUInt64BE(8);
        return setLabel(labels, target, String(hash % modulus));
      };
    }
    case "replace":
      return (labels) => {
        const value = valueOf(labels);
        if (!pattern.test(value)) return labels;
        const name = target.includes("$") ? pattern.replaceAll(value, target) : target;
        if (name === "") return labels;
        return setLabel(labels, name, pattern.replaceAll(value, replacement));
      };
  }
}

/** Reads a list of relabelling steps. */
export function readRelabeller(settings: Settings, key: string): Relabeller {
  const steps = settings.children(key, KEYS).map(stepOf);
  return (labels) =>
    steps.reduce<LabelList | undefined>((left, step) => left && step(left), labels);
}
