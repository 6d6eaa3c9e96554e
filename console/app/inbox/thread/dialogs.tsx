// The desk's dialogs, one at a time. Each acts only on what it was opened for.

import { signal } from "@preact/signals";
import { Moon } from "lucide-preact";
import { Fragment, type VNode } from "preact";
import { useState } from "preact/hooks";
import { visibleName } from "../../lib/text";
import { Button } from "../../ui/button";
import { Dialog } from "../../ui/overlay";
import { createTicket, decline, goAway, pause } from "../state/actions";
import type { Chat } from "../state/chat";
import { possibleCommands } from "../state/commands";
import { closeDialog, dialog, openDialog, selected } from "../state/screen";
import { catalogue, isAway, offers } from "../state/store";
import { labelOf, t } from "../state/text";
import type { Offer } from "../state/types";
import { Chooser } from "./chooser";
import { Picker } from "./picker";
import { SnoozeDialog } from "./snooze";
import "./dialogs.css";

const SHORTCUTS: Record<string, [keys: string[], message: string][]> = {
  offers: [[["Enter", "Alt Enter"], "key-accept"], [["Esc"], "key-decline"], [["Alt R"], "key-ready"], [["Alt P"], "key-pause"]],
  writing: [[["Enter", "Shift Enter"], "key-send"], [["Ctrl Enter"], "key-send-mail"], [["/", "Alt /"], "key-canned"], [["Alt N"], "key-internal"]],
  conversation: [
    [["Alt E"], "key-end"], [["Alt S"], "snooze"], [["Alt T"], "key-transfer"], [["Alt I"], "invite-to"], [["Alt G"], "tag-add"], [["Alt W", "1–9"], "key-wrap"],
  ],
  moving: [
    [["Alt 1–9", "Alt ↓", "Alt ↑"], "key-chats"], [["Alt J"], "key-overdue"], [["Alt K"], "key-search"], [["Alt L"], "key-list"],
    [["Alt H"], "history"], [["Ctrl K"], "key-palette"], [["F1", "?"], "key-help"], [["Esc"], "key-close"],
  ],
};

const declining = signal<Offer | null>(null);

export function askWhyDeclined(offer: Offer): void {
  declining.value = offer;
  openDialog("decline");
}

function Decline({ offer }: { offer: Offer }): VNode {
  const options = catalogue.value.decline.map((one) => ({ label: labelOf(one, "decline"), run: () => decline(offer, one.code) }));
  const outdated = !offers.value.some((one) => one.offer === offer.offer) && t("failure-offer-gone");
  return <Chooser name="decline" title={t("decline-why")} options={options} outdated={outdated} />;
}

function Pause(): VNode {
  const options = catalogue.value.pause.map((one) => ({ label: labelOf(one, "pause"), run: () => pause(one.code) }));
  const footer = !isAway.value && (
    <div class="pause-away">
      <p class="hint">{t("away-lead")}</p>
      <Button id="away" icon={Moon} onClick={goAway}>{t("away")}</Button>
    </div>
  );
  return <Chooser name="pause" title={t("pause")} options={options} footer={footer} />;
}

function Palette(): VNode {
  // Fixed when it opens, so that nothing moves under Enter.
  const [commands] = useState(possibleCommands);
  const [text, setText] = useState("");
  const words = text.toLowerCase().split(/\s+/);
  const options = commands.filter(({ label }) => words.every((word) => label.toLowerCase().includes(word))).map((one) => ({
    ...one,
    isUnnumbered: true,
    run() {
      closeDialog();
      one.run();
    },
  }));
  const footer = !options.length && <p class="hint" role="status">{t("palette-none")}</p>;
  return <Chooser name="palette" title={t("palette")} options={options} footer={footer} search={{ hint: t("palette-hint"), text, onInput: setText }} />;
}

function Help(): VNode {
  return (
    <Dialog title={t("help")} wide onClose={closeDialog}>
      <div class="sheet shortcuts" data-open="help">
        {Object.entries(SHORTCUTS).map(([group, rows]) => (
          <section>
            <h3>{t(`keys-${group}`)}</h3>
            <dl>{rows.map(([keys, id]) => <Fragment key={id}><dt>{t(id)}</dt><dd>{keys.map((one) => <kbd>{one}</kbd>)}</dd></Fragment>)}</dl>
          </section>
        ))}
      </div>
      <p class="hint">{t("help-lead")}</p>
    </Dialog>
  );
}

function Ticket({ chat, outdated }: { chat: Chat; outdated: string | false }): VNode {
  const options = catalogue.value.orders.flatMap((kind) => [
    { label: visibleName(kind), run: () => createTicket(chat, kind, "normal") },
    { label: t("order-urgent", { kind: visibleName(kind) }), run: () => createTicket(chat, kind, "urgent") },
  ]);
  return <Chooser name="order" title={t("order-create")} options={options} outdated={outdated}><p class="hint">{t("order-lead")}</p></Chooser>;
}

function ChatDialog({ name, first }: { name: string; first: Chat }): VNode {
  const [chat] = useState(first);
  const outdated = !chat.isServed.value && t("failure-claim-gone");
  if (name === "transfer" || name === "invite") return <Picker name={name} chat={chat} outdated={outdated} />;
  return name === "snooze" ? <SnoozeDialog chat={chat} outdated={outdated} /> : <Ticket chat={chat} outdated={outdated} />;
}

export function Dialogs(): VNode | null {
  const [name, chat, offer] = [dialog.value ?? "", selected.peek(), declining.value];
  if (name === "palette") return <Palette />;
  if (name === "help") return <Help />;
  if (name === "pause") return <Pause />;
  if (name === "decline") return offer && <Decline offer={offer} />;
  return chat && ["transfer", "invite", "snooze", "order"].includes(name) ? <ChatDialog key={name} name={name} first={chat} /> : null;
}
