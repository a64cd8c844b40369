import { login } from "./api.js";
import { h } from "./dom.js";

/** @param {import("./main.js").App} app */
export function loginPage(app) {
  const submit = (/** @type {SubmitEvent} */ e) => {
    e.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (e.target));
    app.act(async () => app.enter(await login(String(form.get("user")), String(form.get("password")))));
  };
  return h(
    "main",
    { class: "login", "data-key": "login" },
    h("h1", null, "Kindred"),
    h("p", null, "Log in with the client password, or with an ACL user and its password."),
    h(
      "form",
      { onsubmit: submit },
      h(
        "label",
        null,
        "User",
        h("input", {
          name: "user",
          autocomplete: "username",
          autocapitalize: "none",
          spellcheck: "false",
          placeholder: "default",
        }),
      ),
      h(
        "label",
        null,
        "Password",
        h("input", { name: "password", type: "password", autocomplete: "current-password", autofocus: true }),
      ),
      h("button", { class: "main", disabled: app.busy }, "Log in"),
      app.error && h("p", { class: "fault", role: "alert" }, app.error.replace(/^[A-Z]+ /, "")),
    ),
  );
}
