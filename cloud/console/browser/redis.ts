/** Redis' page. A key's value is shown and changed without a new page, so that the tree and the log stay. */
import { startCommandBox } from "./command_box.ts";
import { byId, fetchPage, fieldsOf, keepPolling, pagePath, setText } from "./dom.ts";
import { enhance } from "./enhance.ts";
import { KeyTree, offerDeletion } from "./key_tree.ts";
import { startPubSub } from "./pub_sub.ts";

const POLL_MS = 1000;
/** A larger tree is only read again on request, since that passes over all keys. */
const MAX_REFRESHED_KEYS = 50_000;

function startKeys(field: HTMLInputElement): void {
  const db = fieldsOf(field.form!).get("db")!;
  const details = byId("details");
  const hasTree = document.getElementById("tree") !== null;
  const tree = hasTree ? new KeyTree({ db, match: field.defaultValue }, refreshAll) : undefined;
  let loading = new AbortController();
  /** Whether the user has typed into the details, which a refresh would then undo. */
  let isEdited = false;

  async function showDetails(url: string, options?: RequestInit): Promise<void> {
    loading.abort();
    loading = new AbortController();
    const { signal } = loading;
    try {
      // A change is not cut off by the choice of another key.
      const page = await fetchPage(url, options ?? { signal });
      if (signal.aborted) return;
      details.replaceChildren(
        ...(page.getElementById("details") ?? page.querySelector("main"))!.childNodes,
      );
      byId("databases").replaceChildren(...page.getElementById("databases")?.childNodes ?? []);
      isEdited = false;
      enhance(details);
    } catch {
      if (!signal.aborted) details.textContent = "The server does not answer.";
    }
  }

  function refreshAll(): void {
    if (tree === undefined) return location.reload();
    tree.refresh();
    showDetails(location.href);
  }

  function refreshIfCheap(): void {
    if (tree !== undefined && tree.total <= MAX_REFRESHED_KEYS) tree.refresh();
  }

  function showChosen(): void {
    tree?.choose(new URLSearchParams(location.search).get("hex"));
    showDetails(location.href);
  }

  byId("delete-matching").onclick = () => {
    const match = field.value;
    offerDeletion({ db, match }, match ? `the keys that match ${match}` : "all keys").then(
      refreshAll,
    );
  };
  details.oninput = () => isEdited = true;
  startCommandBox(db, () => {
    refreshIfCheap();
    if (!isEdited) showDetails(location.href);
  });
  if (tree === undefined) return;

  byId("list").remove();
  byId("tree-tools").hidden = false;
  byId("tree-refresh").onclick = refreshAll;
  addEventListener("popstate", showChosen);
  byId("tree").onclick = details.onclick = (event) => {
    const link = (event.target as Element).closest("a");
    if (link === null || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    history.pushState(null, "", link.href);
    showChosen();
    details.scrollTop = 0;
  };
  details.onsubmit = async (event) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    const body = fieldsOf(form, event.submitter);
    if (form.method === "get") {
      history.pushState(null, "", `${pagePath}?${body}`);
      await showDetails(location.href);
      return details.querySelector<HTMLElement>("[name=find]")?.focus();
    }

    if (body.get("action") === "delete") history.replaceState(null, "", body.get("back"));
    await showDetails(form.getAttribute("action")!, { method: "POST", body });
    if (body.get("action") === "delete") tree.refresh();
    else refreshIfCheap();
  };
}

const patternField = document.querySelector<HTMLInputElement>("#match");
if (patternField !== null) startKeys(patternField);
if (document.getElementById("subscribe")) startPubSub();
keepPolling(POLL_MS, async () => {
  const figures: { id: string; value: string }[] = await (await fetch(`${pagePath}/stats`)).json();
  for (const { id, value } of figures) setText(byId(id), value);
});
