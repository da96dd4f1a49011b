/** Redis' page. A key's value is shown and changed without a new page, so that the tree and the log stay. */
import { startCommandBox } from "./command_box.ts";
import {
  byId,
  element,
  fetchPage,
  fieldsOf,
  findAll,
  keepPolling,
  pagePath,
  setText,
} from "./dom.ts";
import { enhance } from "./enhance.ts";
import { sendOnce } from "./forms.ts";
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
  /** Controls the refresh after a command, which yields to what the user types meanwhile. */
  let refreshing: AbortController | undefined;

  /** Says why a change has failed, and leaves the form with what the user has typed. */
  function showFailure(text: string): void {
    for (const banner of findAll(details, ".banner")) banner.remove();
    details.prepend(element("p", { className: "banner", role: "alert" }, text));
    isEdited = true;
  }

  async function showDetails(url: string, options?: RequestInit): Promise<void> {
    loading.abort();
    loading = new AbortController();
    const { signal } = loading;
    try {
      // A change is not cut off by the choice of another key.
      const page = await fetchPage(url, options ?? { signal });
      if (signal.aborted) return;
      const problem = page.querySelector("#details [role=alert], main > .banner:not([id])");
      if (options && isEdited && problem && !page.querySelector("#details form")) {
        return showFailure(problem.textContent);
      }
      details.replaceChildren(
        ...(page.getElementById("details") ?? page.querySelector("main"))!.childNodes,
      );
      byId("databases").replaceChildren(...page.getElementById("databases")?.childNodes ?? []);
      // A form that was refused comes back with what the user has typed.
      isEdited = options !== undefined && details.querySelector("[role=alert]") !== null;
      enhance(details);
    } catch {
      if (signal.aborted) return;
      if (options) showFailure("The server does not answer.");
      else details.textContent = "The server does not answer.";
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

  async function showChosen(): Promise<void> {
    const draft = details.querySelector<HTMLFormElement>("#new-key");
    tree?.choose(new URLSearchParams(location.search).get("hex"));
    await showDetails(location.href);

    // The choice of another type keeps the name and the TTL of a new key.
    for (const input of findAll<HTMLInputElement>(details, "#new-key input")) {
      if (draft !== null) input.value = fieldsOf(draft).get(input.name)!;
      if (input.name === "name") input.focus();
    }
  }

  /** Makes the key in the details the chosen one, after it has been added or renamed. */
  function followKey(): void {
    const address = details.querySelector<HTMLElement>("[data-address]")?.dataset.address;
    if (address === undefined || isEdited) return;
    history.replaceState(null, "", address);
    const hex = new URLSearchParams(location.search).get("hex")!;
    tree?.choose(hex);
    if (tree !== undefined && tree.total <= MAX_REFRESHED_KEYS) tree.reveal(hex);
  }

  /** Puts unsaved text back after another form of the key was sent, with the mark of the value that it edits. */
  function keepDraft(draft: HTMLTextAreaElement): void {
    const fresh = details.querySelector<HTMLTextAreaElement>("textarea#value");
    if (fresh === null || draft.value === draft.defaultValue) return;
    const seenOf = ({ form }: HTMLTextAreaElement) =>
      form!.querySelector<HTMLInputElement>("[name=seen]")!;
    fresh.value = draft.value;
    seenOf(fresh).value = seenOf(draft).value;
    isEdited = true;
  }

  /** On a phone, the details are below the tree. */
  function scrollToDetails(): void {
    details.scrollTop = 0;
    details.scrollIntoView();
  }

  byId("delete-matching").onclick = () => {
    const match = field.value;
    offerDeletion({ db, match }, match ? `the keys that match ${match}` : "all keys").then(
      refreshAll,
    );
  };
  details.oninput = () => {
    isEdited = true;
    refreshing?.abort();
  };
  startCommandBox(db, () => {
    refreshIfCheap();
    if (isEdited) return;
    showDetails(location.href);
    refreshing = loading;
  });
  if (tree === undefined) return;

  byId("list").remove();
  byId("tree-tools").hidden = false;
  byId("tree-refresh").onclick = refreshAll;
  addEventListener("popstate", showChosen);
  byId("tree").onclick = byId("add-key").onclick = details.onclick = (event) => {
    const link = (event.target as Element).closest("a");
    if (link === null || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    history.pushState(null, "", link.pathname + link.search);
    showChosen().then(scrollToDetails);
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

    const action = body.get("action");
    const draft = details.querySelector<HTMLTextAreaElement>("textarea#value");
    await sendOnce(form, () => showDetails(form.getAttribute("action")!, { method: "POST", body }));
    if (isEdited || action === "rename") scrollToDetails();
    const isGone = details.querySelector("[data-address]") === null;
    if (isGone && !isEdited && body.has("back")) {
      history.replaceState(null, "", body.get("back"));
      tree.refresh();
    } else if (action === "create" || action === "rename") followKey();
    else refreshIfCheap();
    if (draft !== null && draft.form !== form) keepDraft(draft);
  };
}

const patternField = document.querySelector<HTMLInputElement>("#match");
if (patternField !== null) startKeys(patternField);
if (document.getElementById("subscribe")) startPubSub();
keepPolling(POLL_MS, async () => {
  const figures: { id: string; value: string }[] = await (await fetch(`${pagePath}/stats`)).json();
  for (const { id, value } of figures) setText(byId(id), value);
});
