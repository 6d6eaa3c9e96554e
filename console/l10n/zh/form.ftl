## The frame
settings = 设置
group-team = 团队
group-channels = 渠道
group-routing = 路由
group-automation = AI 与自动化
group-data = 数据与质检
group-system = 高级
nothing-allowed = 你的角色无权查看任何设置。
read-only = 你的角色可以查看这些设置，但不能修改。
kept = 供服务器运维人员参考
demonstration = 这是演示环境
kept-demonstration = 其中的店铺和坐席都是虚构的，任何网站都可以嵌入它的聊天窗口。要搭建自己的团队，请在新目录上运行“tidegate init”。

## Forms
advanced = 高级设置
unsaved = 有未保存的修改
leave-title = 放弃修改？
leave-text = 本页有尚未保存的修改。
keep-editing = 继续编辑
leave = 放弃修改
not-accepted = 以下设置有误，未做任何修改：
line = 第 { $line } 行
closed = 休息
too-long = 最多 { $bytes } 字节，一个汉字占 3 字节。
expected-duration = 请填写数字和单位，例如 30秒、5分钟、2小时 或 7天。
expected-hours = 请填写时间段，例如 9:00-17:00；多个时间段用逗号分隔。
expected-number = 请填写数字。
expected-number-from = 请填写不小于 { $min } 的数字。
expected-number-between = 请填写 { $min } 到 { $max } 之间的数字。
expected-whole = 请填写整数。
expected-whole-from = 请填写不小于 { $min } 的整数。
expected-whole-between = 请填写 { $min } 到 { $max } 之间的整数。
copy-done = 已复制。
copy-by-hand = 文本已选中，请按 Ctrl+C 复制。
fault-private-address = 本服务器不允许连接该地址，通常是因为它位于内网。请让服务器的运维人员把它加入配置中 [resources] 的 networks。
fault-no-sip = 本服务器尚未开通电话功能。请让运维人员在配置中添加 [resources.sip]。
