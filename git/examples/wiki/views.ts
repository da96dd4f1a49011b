/**
 * The wiki's HTML.
 *
 * @internal
 * @module
 */
import { escape } from "@std/html";
import type { BlamedLine, LoggedCommit } from "../../mod.ts";
import { pageUrl, renderMarkup } from "./markup.ts";
import { HISTORY_LENGTH, pageOf } from "./pages.ts";

function link(url: string, label: string): string {
  return `<a href="${escape(url)}">${escape(label)}</a>`;
}

function list(items: readonly string[]): string {
  return `<ul>${items.map((item) => `<li>${item}</li>`).join("")}</ul>`;
}

function form(action: string, fields: string, label: string): string {
  return `<form method="post" action="${escape(action)}">${fields}<button>${label}</button></form>`;
}

function layout(name: string, ...body: string[]): string {
  const tabs = ["edit", "history", "blame"].map((tab) => link(`${pageUrl(name)}/${tab}`, tab));
  return [
    '<!doctype html><meta charset="utf-8">',
    `<title>${escape(name)}</title>`,
    `<nav>${link(pageUrl(name), name)} ${tabs.join(" ")}</nav>`,
    ...body,
  ].join("\n");
}

/** A page, with its mistakes and the pages that link to it. */
export function pageView(name: string, text: string | undefined, backlinks: string[]): string {
  const { html, diagnostics } = renderMarkup(text ?? "This page does not exist yet.");
  const mistakes = diagnostics.map(({ message, range }) =>
    escape(`Line ${range.start.line + 1}: ${message}`)
  );
  return layout(
    name,
    `<main>${html}</main>`,
    list(mistakes),
    `<aside>Linked from ${list(backlinks.map((page) => link(pageUrl(page), page)))}</aside>`,
  );
}

/** The forms that edit and rename a page. */
export function editView(name: string, text: string, base: string, notice = ""): string {
  const hidden = `<input type="hidden" name="base" value="${escape(base)}">`;
  // A browser drops the first line feed of a text area.
  const area = `<textarea name="text" rows="25" cols="100">\n${escape(text)}</textarea>`;
  return layout(
    name,
    `<p>${escape(notice)}</p>`,
    form(pageUrl(name), hidden + area, "Save"),
    form(`${pageUrl(name)}/rename`, `${hidden}<input name="to" required>`, "Rename"),
  );
}

/** The commits of a page from number `skip` on, each linked to that version. */
export function historyView(name: string, commits: LoggedCommit[], skip: number): string {
  const items = commits.map(({ id, path, author, message }) => {
    const version = `${pageUrl(pageOf(path ?? "") ?? name)}?version=${id}`;
    const signature = escape(`${author.name}, ${author.date.toISOString()}`);
    return `${link(version, message.trim())} ${signature} ${form(`/revert/${id}`, "", "Revert")}`;
  });
  const older = `${pageUrl(name)}/history?skip=${skip + HISTORY_LENGTH}`;
  return layout(name, list(items), commits.length === HISTORY_LENGTH ? link(older, "Older") : "");
}

/** The lines of a page, each with its author. */
export function blameView(name: string, lines: BlamedLine[]): string {
  const rows = lines.map(({ commit, text }) =>
    `<tr><td>${escape(commit.author.name)}</td><td>${escape(text)}</td></tr>`
  );
  return layout(name, `<table>${rows.join("\n")}</table>`);
}
