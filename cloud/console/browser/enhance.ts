/** Brings markup from the server to life: its times, trees, buttons, counts and live views. */
import { element, findAll } from "./dom.ts";
import { jsonTree } from "./json_tree.ts";
import { startLive } from "./live_view.ts";
import { localizeTimes } from "./time.ts";
import { whole } from "./units.ts";

const COPIED_MS = 1500;

function offerCopy(button: HTMLElement): void {
  const label = button.querySelector(".label") ?? button;
  const text = label.textContent;
  button.hidden = false;
  button.onclick = async () => {
    label.textContent = await navigator.clipboard.writeText(button.dataset.copy!)
      .then(() => "Copied", () => "Select and copy");
    setTimeout(() => label.textContent = text, COPIED_MS);
  };
}

function explainPlaceholder(button: HTMLElement): void {
  if (!/\bPASSWORD\b/.test(button.dataset.copy!)) return;
  button.before(element("span", { className: "muted small" }, "Replace PASSWORD with yours"));
}

export function enhance(root: ParentNode): void {
  findAll(root, "[data-copy]").forEach(explainPlaceholder);
  localizeTimes(root);
  if (navigator.clipboard) findAll(root, "[data-copy]").forEach(offerCopy);
  for (const node of findAll(root, "[data-json]")) node.replaceChildren(jsonTree(node.textContent));
  for (const node of findAll(root, "[data-count]")) {
    fetch(node.dataset.count!).then((response) => response.json())
      .then(
        (count) => node.textContent = count === null ? "" : " of " + whole.format(count),
        () => {},
      );
  }
  for (const node of findAll(root, "[data-live]")) startLive(node);
}
