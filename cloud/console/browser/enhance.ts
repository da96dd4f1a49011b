/** Brings markup from the server to life: its times, trees, counts and live views. */
import { findAll } from "./dom.ts";
import { jsonTree } from "./json_tree.ts";
import { startLive } from "./live_view.ts";
import { localizeTimes } from "./time.ts";
import { whole } from "./units.ts";

export function enhance(root: ParentNode): void {
  localizeTimes(root);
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
