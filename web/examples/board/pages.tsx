/** The pages of users who are logged in, and the page for errors. */
import type { HttpError } from "@groundwork/std/web/app";
import { safeJs } from "@groundwork/std/web/jsx";
import type { FormState } from "@groundwork/std/web/middleware";
import { Layout } from "./layout.tsx";
import {
  FILE_TOO_LARGE,
  MAX_FILE_BYTES,
  MAX_MESSAGE_LENGTH,
  type Message,
  type Organization,
} from "./messages.ts";
import { MAX_ABOUT_LENGTH } from "./profiles.ts";

/**
 * Runs in the browser. The server sends each new message as HTML that it has escaped. A job can run
 * late or twice, so the page may have the message already.
 */
const LIVE_UPDATES = safeJs(`
  const status = document.querySelector("#status");
  const socket = new WebSocket(location.pathname + "/live");
  socket.onopen = () => status.textContent = "Live";
  socket.onclose = () => status.textContent = "Offline: reload the page";
  socket.onmessage = ({ data }) => {
    const item = document.createRange().createContextualFragment(data).firstChild;
    if (!document.getElementById(item.id)) document.querySelector("#messages").prepend(item);
  };
`);

/** Runs in the browser, so that a large file is refused before it is sent. */
const CHECK_FILE_SIZE = safeJs(`
  const input = document.querySelector("input[type=file]");
  input.onchange = () =>
    input.setCustomValidity(input.files[0]?.size > ${MAX_FILE_BYTES} ? "${FILE_TOO_LARGE}" : "");
`);

const EXPLANATIONS: Record<number, string> = {
  404: "This page does not exist, or belongs to an organization of which you are not a member.",
  413: "The text or the file is too large. Go back, and send less.",
  429: "There were too many attempts. Try again in a minute.",
};

export function ErrorPage({ error }: { error: HttpError }) {
  return (
    <Layout title="That did not work">
      <p role="alert">{EXPLANATIONS[error.status] ?? error.message}</p>
      <a href="/">Your organizations</a>
    </Layout>
  );
}

export function HomePage(
  props: { name: string; organizations: Organization[]; hasInvited: boolean },
) {
  return (
    <Layout title={`Hello, ${props.name}`}>
      {props.hasInvited && <p role="status">The invitation is on its way.</p>}
      <form method="post" action="/logout">
        <button type="submit">Log out</button> <a href="/profile">Edit your profile</a>
      </form>
      <h2>Your organizations</h2>
      <ul>
        {props.organizations.map(({ id, name }) => (
          <li key={id}>
            <a href={`/boards/${id}`}>{name}</a>
          </li>
        ))}
      </ul>
      <a href="/new">Create an organization</a>
    </Layout>
  );
}

/** Shows a stored profile, or a refused one as it was typed. */
export function ProfilePage({ form }: { form: FormState }) {
  return (
    <Layout title="Your profile">
      <form method="post" action="/profile">
        <label>
          Nickname <input {...form.input("nickname")} />
          <small>{form.error("nickname")}</small>
        </label>
        <label>
          About you{" "}
          <textarea {...form.field("about")} maxlength={MAX_ABOUT_LENGTH}>
            {form.value("about")}
          </textarea>
          <small>{form.error("about")}</small>
        </label>
        <label>{form.checkbox("isAvailable")} Available for work</label>
        <fieldset>
          <legend>Skills</legend>
          {form.rows("skills", 1).map((row) => (
            <div key={row}>
              <label>
                Skill <input {...form.input(`${row}[name]`)} size={12} />
                <small>{form.error(`${row}[name]`)}</small>
              </label>
              <label>
                Years <input {...form.input(`${row}[years]`, "number")} />
                <small>{form.error(`${row}[years]`)}</small>
              </label>
              <label>{form.checkbox(`${row}[_destroy]`)} Remove</label>
            </div>
          ))}
          <small>{form.error("skills")}</small>
        </fieldset>
        <p>
          <button type="submit">Save</button> <a href="/">Cancel</a>
        </p>
      </form>
    </Layout>
  );
}

export function MessageItem({ message }: { message: Message }) {
  const { id, organizationId, author, body, fileName } = message;
  return (
    <li id={`message-${id}`}>
      <b>{author}</b>: {body}
      {fileName && (
        <div>
          <a href={`/boards/${organizationId}/files/${id}`}>{fileName}</a>
        </div>
      )}
    </li>
  );
}

export function BoardPage(
  props: { organization: Organization; messages: Message[]; form: FormState },
) {
  const { organization: { id, name, role }, messages, form } = props;
  return (
    <Layout title={name}>
      <p>
        <a href="/">Your organizations</a>{" "}
        {role !== "member" && <a href={`/invite?organizationId=${id}`}>Invite a member</a>}{" "}
        <span id="status">Connecting</span>
      </p>
      <form method="post" enctype="multipart/form-data">
        <input type="hidden" name="token" value={crypto.randomUUID()} />
        <label>
          Message{" "}
          <input {...form.input("body")} maxlength={MAX_MESSAGE_LENGTH} required autofocus />
          <small>{form.error("body")}</small>
        </label>
        <label>
          File <input name="file" type="file" />
          <small>{form.error("file")}</small>
        </label>
        <button type="submit">Post</button>
      </form>
      <ul id="messages" aria-live="polite">
        {messages.map((message) => <MessageItem key={message.id} message={message} />)}
      </ul>
      <script type="module">{LIVE_UPDATES}</script>
      <script type="module">{CHECK_FILE_SIZE}</script>
    </Layout>
  );
}
