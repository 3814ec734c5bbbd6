// "What just happened?": opens the last inputs of all nodes in the player of `archipel play`.

import { button, element } from "./elements.js";
import { accessTo, problemOf } from "./panel-parts.js";

const PLAYER = "replay/";
/** Systems without a leader. Their nodes record no inputs. */
const WITHOUT_RECORDING = ["dynamo", "dht"];
const ONLY_ROOT = "Only root may open the recording, because it contains the data of all users.";

function explain(dialog, text, ...buttons) {
  dialog.replaceChildren(element("p", {}, text), ...buttons, button("Close", () => dialog.close()));
  dialog.showModal();
}

/** Opens the player. It shows data of all users, so the node asks for a login if the cluster has users. */
async function open(context) {
  const dialog = document.getElementById("dialog");
  if (WITHOUT_RECORDING.includes(context.report?.system)) {
    explain(dialog, `There is no recording, because the nodes of ${context.report.system} have no leader and no log.`);
    return;
  }
  const logInAgain = async () => {
    if (await context.logIn(ONLY_ROOT)) await open(context);
  };
  try {
    if (await context.needsLogin() && !await context.logIn(ONLY_ROOT)) return;
    // Closing a replay that does not exist changes nothing, but needs the same permission.
    await context.request("POST", `/cluster/${PLAYER}run/none/close`);
    location.href = PLAYER;
  } catch (error) {
    if (error.status !== 403) {
      explain(dialog, problemOf(error));
      return;
    }
    // In a chat or a shop without root, everybody has full access, and the node says how to change that.
    const { root } = await accessTo(context);
    explain(dialog, root ? error.message : ONLY_ROOT, button("Sign in as root", logInAgain), " ");
  }
}

/** Adds the button to `menu`. */
export function openRecording(menu, context) {
  menu.append(button("What just happened?", () => open(context), { id: "what-happened",
    title: "Replay the last events of all nodes, one at a time" }));
}
