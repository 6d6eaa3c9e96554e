//! What the shop's customers and agents say, in English and Chinese, and what the customers are called.
//!
//! In a line, `{name}` is the customer, `{agent}` the agent, `{order}` an order number and `{item}` a product.

use crate::say::Lang;

/// A text in English and in Chinese.
#[derive(Clone, Copy)]
pub(super) struct Text(pub &'static str, pub &'static str);

impl Text {
    pub(super) const fn of(self, lang: Lang) -> &'static str {
        lang.say(self.0, self.1)
    }
}

/// One reason to get in touch.
pub(super) struct Story {
    pub queue: &'static str,
    /// The agent's disposition.
    pub code: &'static str,
    /// What the customer asks the AI agent. For an e-mail, the subject.
    pub question: Text,
    /// The conversation with a person: the customer first, and then in turns.
    pub lines: &'static [Text],
}

pub(super) const SHOP: Text = Text("Mist & Bloom", "雾与花");
pub(super) const GREETING: Text = Text("Hello {name}, this is {agent}. ", "{name}您好，我是客服{agent}。");
pub(super) const SOLVED: Text = Text("That solved it, thanks!", "问题解决了，谢谢");
pub(super) const TICKET_NOTE: Text = Text("Please check that order {order} is refunded.", "请确认订单 {order} 已退款。");
pub(super) const PERSON: Text = Text("Can I talk to a person, please?", "请帮我转人工");
pub(super) const ADVICE: Text =
    Text("I have read it. Go ahead, and offer free delivery.", "我看过了，可以这样处理，再给客户免运费。");
pub(super) const FAREWELLS: [Text; 3] = [
    Text("You're welcome, {name}. Take care!", "不客气，祝您生活愉快！"),
    Text("Glad I could help. Goodbye!", "很高兴能帮到您，再见！"),
    Text("My pleasure. Get in touch any time.", "应该的，有问题随时联系我们。"),
];
/// What an agent says to a real visitor, in this order. The last one is repeated.
pub(super) const TO_A_VISITOR: [Text; 3] = [
    Text("Hello, this is {agent}. Could you give me your order number?", "您好，我是客服{agent}。请问您的订单号是多少？"),
    Text("Thank you, I have noted that on your order. Is there anything else?", "谢谢，已经为您备注到订单上。还有其他需要吗？"),
    Text(
        "I am a scripted agent, and those were all my lines. Go Ready in the Inbox to answer chats yourself.",
        "我是演示中的脚本坐席，台词已经说完了。在工作台切换为在线，就可以亲自接待。",
    ),
];

/// Each product's picture, name and usual price.
pub(super) const PRODUCTS: [(&str, Text, u32); 8] = [
    ("🍵", Text("stoneware tea set", "粗陶茶具"), 60),
    ("🕯️", Text("cedar candle", "雪松香薰蜡烛"), 20),
    ("🧣", Text("wool scarf", "羊毛围巾"), 50),
    ("🏺", Text("glazed vase", "青釉花瓶"), 40),
    ("👜", Text("canvas bag", "帆布包"), 30),
    ("☕", Text("coffee mug", "咖啡杯"), 20),
    ("🧺", Text("picnic basket", "野餐篮"), 70),
    ("⏰", Text("bedside clock", "床头闹钟"), 30),
];

/// Given names and family names, separated by spaces.
pub(super) const GIVEN: Text = Text(
    "Amelia Oliver Priya Jonas Sofia Noah Maya Tomas Hannah Ethan Aisha Lucas Chloe Daniel Yuki Isaac Freya Omar Clara Felix Nina \
     Samuel Leila Henry Ruby Marco Zoe Arjun Elena Owen Ingrid",
    "芳 伟 静怡 子涵 磊 雨桐 浩然 丽 欣悦 俊杰 敏 思远 婷婷 宇轩 娜 建华 晓燕 志强 佳琪 鹏 梦瑶 文博 雪 嘉豪 慧 一鸣 琳 天佑 秀英 凯 若曦",
);
pub(super) const FAMILY: Text = Text(
    "Hart Brown Nair Weber Rossi Kim Cohen Rivera Walsh Okafor Novak Silva Dubois Patel Tanaka Murphy Larsen Haddad Evans Fischer \
     Moreno Clarke Singh Bennett Costa Lindqvist Adams Reid Kowalski",
    "王 李 张 刘 陈 杨 黄 赵 吴 周 徐 孙 马 朱 胡 郭 何 高 林 罗 郑 梁 谢 宋 唐 许 韩 冯 邓",
);

const fn story(queue: &'static str, code: &'static str, question: Text, lines: &'static [Text]) -> Story {
    Story { queue, code, question, lines }
}

/// For chats and calls.
pub(super) static CONVERSATIONS: [Story; 14] = [
    story(
        "orders",
        "order",
        Text("Where is my parcel?", "我的快递到哪了"),
        &[
            Text(
                "The tracking for order {order} hasn't moved since yesterday morning.",
                "订单 {order} 的物流从昨天早上就没更新了。",
            ),
            Text("Let me check with the carrier. Is that the {item}?", "我帮您向快递核实一下，是{item}这一单吗？"),
            Text("Yes. It's a birthday present, so I'm getting nervous.", "对，是生日礼物，有点着急。"),
            Text(
                "It missed a scan at the depot, but it is on the van for tomorrow before noon.",
                "是中转站漏扫了，已经安排明天中午前派送。",
            ),
            Text("What a relief, thank you.", "那就放心了，谢谢。"),
        ],
    ),
    story(
        "orders",
        "order-changed",
        Text("How do I change the delivery address?", "下单后怎么改地址"),
        &[
            Text("I've just ordered the {item} to my old address. Can you change it?", "刚买的{item}填成旧地址了，能改吗？"),
            Text("Yes, order {order} hasn't been packed yet. Where should it go?", "可以的，订单 {order} 还没打包。请问改到哪里？"),
            Text("To my office, please. It's the second address in my account.", "改到公司吧，就是账户里的第二个地址。"),
            Text("Done. You'll get a new confirmation in a minute.", "已经改好了，稍后您会收到新的确认通知。"),
            Text("Perfect, thanks!", "好的，谢谢！"),
        ],
    ),
    story(
        "orders",
        "solved",
        Text("My voucher does not work", "券为什么用不了"),
        &[
            Text("The code BLOOM30 says it isn't valid for the {item}.", "买{item}的时候提示七折券不能用。"),
            Text("Sorry about that. Is there a gift card in your basket as well?", "抱歉给您添麻烦了。购物车里是不是还有礼品卡？"),
            Text("There is, yes.", "是有一张。"),
            Text(
                "That is what blocks it. Order the card separately and the code will work.",
                "礼品卡不参加活动，分开下单就能用券了。",
            ),
            Text("It worked. Thank you!", "可以了，谢谢！"),
        ],
    ),
    story(
        "orders",
        "refund",
        Text("My payment was declined", "付款失败怎么办"),
        &[
            Text("Checkout froze, and now I've been charged twice for order {order}.", "付款页面卡住了，订单 {order} 扣了两次钱。"),
            Text(
                "I can see both payments. I'm sorry, I'll release the second one now.",
                "我看到两笔付款了，非常抱歉，马上为您退回第二笔。",
            ),
            Text("How long until it's back on my card?", "大概多久能到账？"),
            Text("Three working days at most. Your {item} is still reserved.", "最多三个工作日，{item}的订单不受影响。"),
            Text("All right, thanks for sorting it out.", "好的，麻烦你了。"),
        ],
    ),
    story(
        "orders",
        "order",
        Text("When will it be back in stock?", "什么时候补货"),
        &[
            Text("The {item} sold out while it was in my basket!", "{item}刚加进购物车就没货了！"),
            Text(
                "It went very quickly. More arrive next week. Shall I hold one for you?",
                "这款卖得太快了，下周会补货，需要为您预留一件吗？",
            ),
            Text("Yes please, if I can still have today's price.", "要的，还能按今天的价格吗？"),
            Text("You can. It's reserved as order {order}.", "可以，已经为您预留，订单号 {order}。"),
            Text("Brilliant, thank you.", "太好了，谢谢。"),
        ],
    ),
    story(
        "orders",
        "order-changed",
        Text("How do I cancel my order?", "怎么取消订单"),
        &[
            Text("I tapped twice and ordered the {item} two times.", "手滑点了两次，{item}买重了。"),
            Text("That's easily fixed. Shall I cancel the later order, {order}?", "没关系，为您取消后一笔订单 {order} 可以吗？"),
            Text("Yes, I only need one.", "可以，我只要一件。"),
            Text("It's cancelled, and you won't be charged for it.", "已经取消，款项会原路退回。"),
            Text("Great, thanks.", "好的，多谢。"),
        ],
    ),
    story(
        "orders",
        "order",
        Text("When will my order ship?", "什么时候发货"),
        &[
            Text("If I order the {item} now, will it arrive by the weekend?", "现在下单{item}，周末前能到吗？"),
            Text("With express delivery it will. Which city is it going to?", "选加急配送可以的，请问寄到哪个城市？"),
            Text("Edinburgh.", "成都。"),
            Text("Then it takes two days. Express is free for orders placed today.", "两天就能到，今天下单加急免费。"),
            Text("Lovely, I'll order it now.", "好，我这就下单。"),
        ],
    ),
    story(
        "orders",
        "refund",
        Text("The price dropped after I bought it", "买完就降价了能退差价吗"),
        &[
            Text("I bought the {item} three days ago, and now it's 30% off.", "三天前买的{item}，今天就打七折了。"),
            Text("We match our own prices for a week. What is the order number?", "我们有七天价保，请问订单号是多少？"),
            Text("It's {order}.", "{order}。"),
            Text("Thank you. I've refunded the difference to your card.", "好的，差价已经原路退回。"),
            Text("That's really fair. Thanks!", "真爽快，谢谢！"),
        ],
    ),
    story(
        "orders",
        "order-changed",
        Text("How much is delivery?", "运费多少钱"),
        &[
            Text(
                "Can you add the {item} to order {order}, so I don't pay for delivery twice?",
                "能把{item}并到订单 {order} 里吗？不想付两次运费。",
            ),
            Text("Of course. Would you like it gift-wrapped too?", "可以的。需要礼品包装吗？"),
            Text("Oh, yes please. No prices in the box.", "要的，里面别放价签。"),
            Text("Noted. Everything will come in one parcel.", "已备注，会合并成一个包裹发出。"),
            Text("Thank you so much.", "非常感谢。"),
        ],
    ),
    story(
        "orders",
        "account",
        Text("I forgot my password", "忘记密码怎么办"),
        &[
            Text("I can't sign in, and my basket is full of sale items.", "登录不上了，购物车里还有好多活动商品。"),
            Text(
                "Your basket is safe. I've sent you a sign-in link. Has it arrived?",
                "购物车不会丢的。我刚给您发了登录链接，收到了吗？",
            ),
            Text("Found it in my spam folder.", "在垃圾邮件里找到了。"),
            Text(
                "Good. It works for 30 minutes, and you can choose a new password there.",
                "链接 30 分钟内有效，进去后可以重设密码。",
            ),
            Text("I'm in. Thanks!", "登上了，谢谢！"),
        ],
    ),
    story(
        "returns",
        "replaced",
        Text("How do I return an item?", "怎么退货"),
        &[
            Text("My {item} arrived damaged. The box was squashed.", "{item}收到就是坏的，外箱都压扁了。"),
            Text("I'm so sorry. Would you prefer a replacement or a refund?", "实在抱歉。您希望补发还是退款？"),
            Text("A replacement, please. Do I have to send this one back?", "补发吧。坏的要寄回去吗？"),
            Text("No need. A new one leaves today as order {order}.", "不用寄回，今天就补发，单号 {order}。"),
            Text("That was easy. Thank you.", "处理得真快，谢谢。"),
        ],
    ),
    story(
        "returns",
        "refund",
        Text("Where is my refund?", "退款怎么还没到"),
        &[
            Text("I returned order {order} ten days ago and still have no refund.", "订单 {order} 退货十天了，还没收到退款。"),
            Text("That is too long, and I apologise. Was it the {item}?", "让您久等了，非常抱歉。退的是{item}吗？"),
            Text("Yes, with your return label.", "是的，用的是你们的退货单。"),
            Text(
                "It reached us but was never booked in. I've refunded it in full just now.",
                "仓库已签收但漏登记了，刚刚已为您全额退款。",
            ),
            Text("OK, I'll keep an eye on my account.", "好，我留意一下。"),
        ],
    ),
    story(
        "returns",
        "replaced",
        Text("Can I exchange it for another size?", "可以换货吗"),
        &[
            Text("I ordered the {item} in green, but got the grey one.", "我买的{item}是绿色，收到的是灰色。"),
            Text("That's our mistake, sorry. Can the courier collect it tomorrow?", "是我们发错了，抱歉。明天快递上门取件方便吗？"),
            Text("After two in the afternoon is fine.", "下午两点以后可以。"),
            Text("Booked. They'll bring the green one at the same time.", "已约好，快递员会同时送来绿色的。"),
            Text("Wonderful, thanks.", "好的，谢谢。"),
        ],
    ),
    story(
        "returns",
        "follow-up",
        Text("Who pays for the return?", "退货运费谁出"),
        &[
            Text("I was given the {item} as a present. Can I return it without a receipt?", "{item}是别人送的，没有凭证能退吗？"),
            Text("Yes, for shop credit. Is there a number on the packing slip?", "可以退成购物金。发货单上有编号吗？"),
            Text("It says {order}.", "写的是 {order}。"),
            Text(
                "Found it. I've sent you a free label, and the buyer won't be told.",
                "查到了，已发给您免费退货单，不会通知购买人。",
            ),
            Text("Ha, thank you for that.", "哈哈，谢谢。"),
        ],
    ),
];

pub(super) static EMAILS: [Story; 4] = [
    story(
        "email",
        "order",
        Text("Invoice for order {order}", "订单 {order} 的发票"),
        &[
            Text(
                "Hello,\n\nCould you send me a VAT invoice for order {order}? It should be made out to my company.\n\nMany thanks,\n{name}",
                "您好：\n\n请为订单 {order} 开具发票，抬头用我账户里的公司名称。\n\n谢谢！\n{name}",
            ),
            Text("The invoice is now in your account, under order {order}.", "发票已开好，可以在订单 {order} 的详情页下载。"),
        ],
    ),
    story(
        "email",
        "replaced",
        Text("Item missing from my parcel", "包裹里少了一件商品"),
        &[
            Text(
                "Hi,\n\nOrder {order} came today, but the {item} was not in the box. Is it coming separately?\n\n{name}",
                "您好：\n\n订单 {order} 今天到了，但里面没有{item}。是分开发货的吗？\n\n{name}",
            ),
            Text(
                "We left it out by mistake, and I am sorry. It leaves today by express.",
                "是我们漏发了，非常抱歉，今天就加急补发。",
            ),
        ],
    ),
    story(
        "email",
        "follow-up",
        Text("Gifts for 40 colleagues", "团购 40 份员工礼品"),
        &[
            Text(
                "Dear team,\n\nWe would like the {item} as a gift for 40 colleagues. Do you offer a discount, and can you add a card to \
             each?\n\nKind regards,\n{name}",
                "您好：\n\n我们想采购 40 份{item}作为员工礼品。请问有团购价吗？能否每份附一张贺卡？\n\n{name}",
            ),
            Text(
                "We would be delighted. Cards are free, and I will send you a quote tomorrow.",
                "可以的，贺卡免费，明天给您发报价单。",
            ),
        ],
    ),
    story(
        "email",
        "refund",
        Text("Return label for order {order}", "订单 {order} 申请退货"),
        &[
            Text(
                "Hello,\n\nThe {item} is smaller than I expected. I have no printer, so how can I send it back?\n\nBest wishes,\n{name}",
                "您好：\n\n{item}比想象的小，我想退货。可以安排上门取件吗？\n\n{name}",
            ),
            Text(
                "Show your order number at any post office, and they will print the label.",
                "已为您预约明天上门取件，运费由我们承担。",
            ),
        ],
    ),
];
