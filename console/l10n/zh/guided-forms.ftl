## The page
needs-ai = 表单的问题由 AI 坐席提出，当前团队还没有 AI 坐席。
template-triage = 此示例不是医疗建议。请先由医护人员审核问题、阈值和急救电话，再为危险情况和每条规则选择技能组。
template-return = 请按您的退货政策调整问题，并为每条规则选择技能组。
adds-class = 保存时会在路由策略中添加优先级“{ $name }”，排队时提前 { $minutes } 分钟。
as-file = 表单文件
as-file-hint = 表单是一个 TOML 文件。上传会替换上方的全部内容。在本页保存修改后，文件中的注释不会保留。
download-form = 下载
upload-form = 上传
uploaded = 现在可以试用上传的表单，保存后即可编辑。
text-in-en = { $label }（英文）
text-in-zh = { $label }（中文）
row-up = 上移
row-down = 下移
one-a-line = 每行一个。
phrases-hint = 每行一个，语言不限。* 代表中间的几个字，~ 代表英文单词的其余部分。

## The start
start = 开始
start-hint = 表单可由触发词、技能组或指向它的 FAQ 条目启动。每段文字填写一种语言即可。
own-title = 标题
opening-notice = 提问前的说明
triggers = 触发词
start-in = 在这些技能组中，AI 坐席接待的每个会话都启动此表单
time-zone = 时区
time-zone-hint = 用于确定“昨天”是哪一天。

## Questions
questions = 问题
questions-hint = 按顺序提问。条件可以使用前面问题的答案。
add-question = 添加问题
question-ask = 问题
question-type = 答案类型
question-label = 给坐席看的简称
question-optional = 客户可以跳过
question-unit = 单位
question-dates = 日期范围
own-id = 标识
id-hint = 后面的文字可用 { $example } 引用此答案。
id-expected = 最多 24 个小写字母、数字、_ 或 -，且不能重复。
answer-type-choice = 单选
answer-type-yes_no = 是或否
answer-type-number = 数字
answer-type-date = 日期
answer-type-text = 文字
answer-type-reference = 订单号或编号
answer-type-file = 文件或图片
measure-any = 无
measure-count = 整数
measure-celsius = 摄氏度
measure-days = 天
measure-years = 年（岁）
dates-any = 不限
dates-past = 今天或更早
dates-future = 今天或以后
add-choice = 添加选项
choice-numbered = 选项 { $number }
choice-label = 名称
choice-phrases = 其他说法

## Conditions
add-condition = 添加条件
only-if = 仅当
and-if = 并且
condition-subject = 答案
condition-test = 判断
compare-is = 是其中之一
compare-is_not = 不是其中任何一个
compare-range = 在某个范围内
compare-given = 已提供
compare-missing = 未提供
bound-at_least = 不小于
bound-above = 大于
bound-at_most = 不大于
bound-below = 小于
in-days-ago = { $label }（距今天数）
answer-yes = 是
answer-no = 否
tool-result = 工具的结果
result-field = 结果字段
result-is-date = 该字段是日期

## The tool
tool-call = 工具
tool-call-hint = 在最后一个问题之后调用。规则可以判断其结果，也可用 { $example } 这样的写法引用。
tool-to-call = 调用的工具
no-tool = 不调用
arguments = 参数
arguments-hint = 每行一个，例如 { $example }。

## Outcomes
rules = 规则
rules-hint = 由第一条满足条件的规则决定结果。请把紧急的放在前面，最后放一条不带条件的规则。
some-answers = 特定答案
other-answers = 其余所有答案
at-once = 条件一满足就立即结束表单
self-service = 无需转人工：由 AI 坐席回复并继续接待
route-queue = 技能组
route-class = 优先级
usual-queue = AI 坐席默认的转人工技能组
same-class = 不变
as-unfinished = 与未完成时相同
for-agent = 给坐席的结论
for-customer = 给客户的消息
danger = 危险情况
danger-hint = 出现这些词语时立即转人工，内置的暴力、火灾和自伤词语也一样。词表无法涵盖所有说法，请同时直接提问。
danger-phrases = 危险词语
unfinished = 未完成时
unfinished-hint = 适用于客户要求转人工、不再回复或连续两次回答无法理解的情况。已有答案满足某条规则的条件时，以该规则为准。

## The preview
try = 试一试
try-restart = 重新开始
try-language = 客户的语言
try-channel = 渠道
try-en = 英文
try-zh = 中文
try-chat = 在线
try-sms = 短信
try-voice = 电话
try-answer = 以客户身份回答
try-send = 发送
try-tool-hint = 这里不会真正调用工具，请填写它应返回的内容。
event-file = 发送示例文件
event-silence = 不再回复
event-tool_result = 工具返回结果
event-tool_failed = 工具调用失败
findings = 以下内容需要处理：
goes-to = 技能组：{ $queue }；优先级：{ $priority }
stays = 由 AI 坐席继续接待。
by-rule = 由第 { $number } 条规则决定。
paths-all = 每条路径都有适用的规则（已检查 { $count } 条）。
paths-some = 已检查前 { $count } 条路径，其余由不带条件的规则处理。
