# 首页。
lead = 服务已启动，请选择要打开的页面。
chat = 在线客服
chat-lead = 客户看到的页面：排队位置、预计等待时间和会话。
sign-in = 登录
sign-in-lead = 供坐席、主管和管理员使用。
desk = 坐席工作台
desk-lead = 接待、回复、转接和话后处理。
console = 管理控制台
console-lead = 实时监控、报表、历史会话和设置。
wall = 实时大屏
wall-lead = 实时显示排队、服务水平和坐席状态。
api = 接口文档
api-lead = 用于集成和管理的 HTTP 接口。
